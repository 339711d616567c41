# SPDX-License-Identifier: ISC
"""Samples and evaluates the resource usage of processes, for soak.py."""
import contextlib
import os
import pathlib
import statistics

import mux

TICKS = os.sysconf("SC_CLK_TCK")


def _stat(pid):
    text = pathlib.Path(f"/proc/{pid}/stat").read_text()
    return text.rpartition(")")[2].split()


def is_zombie(pid):
    with contextlib.suppress(FileNotFoundError, ProcessLookupError):
        return _stat(pid)[0] == "Z"
    return False


def cpu_s(pid, with_reaped=False):
    fields = _stat(pid)[11:15 if with_reaped else 13]
    return sum(map(int, fields)) / TICKS


class Sample:
    """The resource usage of one process at one time."""

    def __init__(self, pid, at, is_calm):
        self.at, self.is_calm = at, is_calm
        self.threads = int(_stat(pid)[17])
        self.descriptors = len(os.listdir(f"/proc/{pid}/fd"))
        rollup = pathlib.Path(f"/proc/{pid}/smaps_rollup").read_text()
        sizes = {line.split()[0]: int(line.split()[1])
                 for line in rollup.splitlines()[1:]}
        self.rss, self.pss = sizes["Rss:"], sizes["Pss:"]  # KiB


def try_sample(pid, at, is_calm):
    """Returns a Sample, or None if the process has exited."""
    try:
        return Sample(pid, at, is_calm)
    except (FileNotFoundError, ProcessLookupError, KeyError, IndexError):
        return None


def growth(samples, what):
    """Returns the least-squares growth of an attribute over the samples."""
    if len(samples) < 3:
        return 0.0
    line = statistics.linear_regression(
        [one.at for one in samples], [getattr(one, what) for one in samples])
    return line.slope * (samples[-1].at - samples[0].at)


class Watch:
    def __init__(self, pid):
        self.pid = pid
        self.parent, self.workers = [], {}
        self.quiet = []  # parent samples with a stable set of workers
        self.zombies, self.peak_children = set(), 0
        self._last_zombies, self._last_children = set(), []

    def sample(self, at, workers, is_calm):
        children = mux.children(self.pid)
        now = set(filter(is_zombie, children))
        # Every child is briefly a zombie; count those seen twice in a row.
        self.zombies |= now & self._last_zombies
        self._last_zombies = now
        self.peak_children = max(self.peak_children, len(children))
        parent = Sample(self.pid, at, is_calm)
        self.parent.append(parent)
        if (is_calm and len(children) == workers
                and children == self._last_children):
            self.quiet.append(parent)
        self._last_children = children
        for pid in children:
            if one := try_sample(pid, at, is_calm):
                self.workers.setdefault(pid, []).append(one)

    def steady_samples(self):
        """Returns each worker's samples without the first and the last, which
        may show start-up or shutdown."""
        return [samples[1:-1] for samples in self.workers.values()
                if len(samples) > 3]

    def lines(self):
        """Yields "PID time RSS PSS descriptors calm" for each sample."""
        for pid, samples in {self.pid: self.parent, **self.workers}.items():
            for one in samples:
                yield (f"{pid} {one.at:.1f} {one.rss} {one.pss} "
                       f"{one.descriptors} {one.is_calm}")

    def peak_rss(self, since, until):
        """Returns the peak RSS of the workers started in this period."""
        return max((max(one.rss for one in samples)
                    for samples in self.steady_samples()
                    if since <= samples[0].at < until), default=0)

    def cpu_s(self):
        return cpu_s(self.pid, True) + sum(
            cpu_s(pid) for pid in mux.children(self.pid))


def kernel_drops(port):
    """Returns the number of datagrams dropped by this port's sockets."""
    rows = pathlib.Path("/proc/net/udp").read_text().splitlines()[1:]
    return sum(int(row.split()[-1]) for row in rows
               if row.split()[1].endswith(f":{port:04X}"))
