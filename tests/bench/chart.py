# SPDX-License-Identifier: ISC
"""Draws small bar charts as one SVG image. Sizes are in pixels."""
import math

COLUMNS = 2
PANEL_WIDTH, PANEL_HEIGHT, MARGIN = 400, 108, 16
LABEL_WIDTH, BAR_WIDTH, BAR_HEIGHT, LINE_HEIGHT, GAP = 80, 250, 14, 22, 6
FIRST_COLOUR, OTHER_COLOUR = "#1b7f6b", "#9aa5af"


def panel_lines(title, values):
    """Yields one chart, whose scale runs from zero to its largest value."""
    yield f'<text font-weight="bold">{title}</text>'
    for i, (label, value) in enumerate(values.items()):
        middle = (i + 1) * LINE_HEIGHT
        width = round(BAR_WIDTH * value / max(values.values()))
        yield f'<text y="{middle}">{label}</text>'
        yield (f'<rect x="{LABEL_WIDTH}" y="{middle - BAR_HEIGHT // 2}" '
               f'width="{width}" height="{BAR_HEIGHT}" '
               f'fill="{FIRST_COLOUR if i == 0 else OTHER_COLOUR}"/>')
        yield (f'<text x="{LABEL_WIDTH + width + GAP}" y="{middle}">'
               f'{value:.0f}</text>')


def bar_charts(panels):
    """Returns the image for {title: {label: value}}."""
    height = math.ceil(len(panels) / COLUMNS) * PANEL_HEIGHT
    lines = ['<svg xmlns="http://www.w3.org/2000/svg" '
             f'width="{COLUMNS * PANEL_WIDTH}" height="{height}">',
             "<style>text { font-family: sans-serif; font-size: 13px;",
             "  dominant-baseline: central }</style>",
             '<rect width="100%" height="100%" fill="white"/>']
    for i, (title, values) in enumerate(panels.items()):
        row, column = divmod(i, COLUMNS)
        lines += [f'<g transform="translate({MARGIN + column * PANEL_WIDTH} '
                  f'{MARGIN + row * PANEL_HEIGHT})">',
                  *panel_lines(title, values), "</g>"]
    return "\n".join([*lines, "</svg>\n"])
