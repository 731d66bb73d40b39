"""Judges the results against the targets, and prints them as Markdown tables."""

import sys
from collections import defaultdict
from collections.abc import Callable, Iterable

from .measuring import Sample
from .rows import Kind, Row
from .timers import Wait

MAX_BYTES_RATIO = 2
MAX_IDLE_SECONDS = 0.75
MAX_WRITES_PER_OBJECT = 12


def _trips(sample: Sample) -> str:
    return f"{'~' if sample.traffic.hurried_trips else ''}{sample.traffic.trips}"


def _command_faults(row: Row, samples: list[Sample]) -> Iterable[str]:
    if any(sample.traffic.trips > row.kind.value for sample in samples):
        yield "OVER in round trips"
    received = [sample.traffic.received_bytes for sample in samples]
    if row.kind is not Kind.WIDE and received and received[-1] > MAX_BYTES_RATIO * received[0]:
        yield "OVER in bytes"
    if lost := max((sample.lost_lines for sample in samples), key=len, default=[]):
        yield f"LOST {len(lost)} lines, such as {max(lost, key=len)[:80]!r}"


def _manifest_faults(waits: list[Wait]) -> Iterable[str]:
    if any(wait.idle_seconds > MAX_IDLE_SECONDS for wait in waits):
        yield f"OVER {MAX_IDLE_SECONDS} idle seconds"
    if any(wait.writes_per_object > MAX_WRITES_PER_OBJECT for wait in waits):
        yield f"OVER {MAX_WRITES_PER_OBJECT} writes"


COMMAND_COLUMNS: dict[str, Callable[[Sample], object]] = {
    "Round trips": _trips,
    "API calls": lambda sample: sample.api_calls,
    "Node calls": lambda sample: sample.node_calls,
    "KiB received": lambda sample: round(sample.traffic.received_bytes / 1024),
}
MANIFEST_COLUMNS: dict[str, Callable[[Wait], object]] = {
    "Seconds": lambda wait: f"{wait.seconds:.1f}",
    "Idle seconds": lambda wait: f"{wait.idle_seconds:.1f}",
    "Writes per object": lambda wait: f"{wait.writes_per_object:.1f}",
}


class Report:
    def __init__(self, sizes: list[int]) -> None:
        self._sizes = sizes
        # By the row's name, from the smallest company up.
        self.samples: dict[str, list[Sample]] = defaultdict(list)
        self.waits: dict[str, list[Wait]] = defaultdict(list)
        self._failures: list[str] = []

    def add_failure(self, name: str, size: int, error: Exception) -> None:
        self._failures.append(f"{name}, at {size}: {str(error) or repr(error)}")
        print(f"  FAILED {self._failures[-1]}", file=sys.stderr)

    def print(self, rows: list[Row], commits: list[str]) -> bool:
        """Returns whether all is within its target."""
        print(f"Each cell has the companies of {' and '.join(map(str, self._sizes))} services.")
        print("A count with ~ may be too high, because the machine was too busy.")
        commands, manifests = [], []
        for row in rows:
            samples = self.samples[row.name]
            notes = "; ".join(_command_faults(row, samples))
            commands.append([row.name, str(row.kind.value), *_cells(COMMAND_COLUMNS, samples), notes])
        for name in commits:
            waits = self.waits[name]
            manifests.append([name, *_cells(MANIFEST_COLUMNS, waits), "; ".join(_manifest_faults(waits))])
        _print_table(["Command", "Target", *COMMAND_COLUMNS, "Note"], commands)
        _print_table(["Commit", *MANIFEST_COLUMNS, "Note"], manifests)

        missed = sum(bool(line[-1]) for line in commands + manifests)
        print(f"\nOf {len(rows) + len(commits)} rows, {missed} miss a target. {len(self._failures)} steps failed.")
        for failure in self._failures:
            print(f"- FAILED {failure}")
        return not (missed or self._failures)


def _cells[T](columns: dict[str, Callable[[T], object]], results: list[T]) -> list[str]:
    return ["; ".join(str(figure(result)) for result in results) for figure in columns.values()]


def _print_table(titles: list[str], lines: list[list[str]]) -> None:
    if not lines:
        return
    widths = [max(map(len, column)) for column in zip(titles, *lines)]
    widths[-1] = len(titles[-1])
    print()
    for line in [titles, ["-" * width for width in widths], *lines]:
        print("|", " | ".join(cell.ljust(width) for cell, width in zip(line, widths)), "|")
