# SPDX-License-Identifier: ISC
"""Parses conf/packaging/Containerfile. As a program, builds its stages without
a container engine: ../fresh-debian.sh runs each step in build-image/STAGE, a
minimal Debian made by debootstrap. Instructions that it does not know are
errors."""
import os
import pathlib
import re
import shlex
import shutil
import subprocess

TOP = pathlib.Path(__file__).resolve().parents[3]
ROOTS = TOP / "build-image"
CONTEXT = "/usr/src/ddns-mux"  # where fresh-debian.sh puts the sources
AT_RUN_TIME = ("USER", "EXPOSE", "HEALTHCHECK", "CMD")


def stages():
    """Returns {stage: [(instruction, argument), ...]}, starting with FROM."""
    found = {}
    file = TOP / "conf/packaging/Containerfile"
    text = file.read_text().replace("\\\n", "")
    for instruction, argument in re.findall(r"(?m)^([^#\s]+) (.*)", text):
        if instruction == "FROM":
            steps = found[argument.split(" AS ")[1]] = []
        steps.append((instruction, argument))
    return found


def build(stage, steps):
    root, directory = ROOTS / stage, "/"
    release = re.search(r"/debian:([a-z]+)", steps[0][1])[1]

    def run(script):
        subprocess.run(["sh", TOP / "tests/platform/fresh-debian.sh", release,
                        f"cd {shlex.quote(directory)} && {script}"],
                       env={**os.environ, "FRESH_ROOT": str(root)}, check=True)
    for instruction, argument in steps[1:]:
        print(f"{stage}: {instruction} {argument}", flush=True)
        if instruction == "RUN":
            run(argument)
        elif instruction == "WORKDIR":
            directory = argument
        elif instruction == "COPY":
            other, source, to = re.fullmatch(
                r"(?:--from=(\S+) )?(\S+) /(\S+)", argument).groups()
            origin = f"{ROOTS / other}" if other else f"{root}{CONTEXT}/"
            shutil.copytree(origin + source, root / to, dirs_exist_ok=True)
        else:
            assert instruction in AT_RUN_TIME, f"{instruction} is not supported"


def main():
    if ROOTS.exists():
        shutil.rmtree(ROOTS)
    ROOTS.mkdir()
    for stage, steps in stages().items():
        build(stage, steps)


if __name__ == "__main__":
    main()
