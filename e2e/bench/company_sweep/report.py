"""Prints the results as Markdown tables while they arrive, and gives them as JSON."""

from __future__ import annotations

from .client import Json
from .measuring import NOISE_FLOOR_MS, Result
from .node import Memory
from .scenarios import HEADLINES, Scenario

FIGURE_WIDTH = 10
NAME_WIDTH = 78


class Report:
    def __init__(self, sizes: list[int]) -> None:
        self._sizes = sizes
        self._is_comparison = len(sizes) > 1
        self._results: list[Result] = []
        # By scenario, for each size. A node that has ended has none.
        self._memory: dict[str, list[Memory | None]] = {}
        self._failed_set_ups: dict[str, str] = {}

    @property
    def has_passed(self) -> bool:
        return not self._failed_set_ups and not any(result.errors or result.is_over for result in self._results)

    def begin(self) -> None:
        print("Each figure is the median of the node's CPU time for a job, in ms, under the company's namespaces.")
        print("Nothing is subtracted: it includes what the node does anyway meanwhile (see the row `stay idle`).")
        print(
            "The figure of a write during a root publish is its wait, or the node's CPU time meanwhile if that is less."
        )
        if self._is_comparison:
            print(f"A row that stays under {NOISE_FLOOR_MS} ms is marked as noise, and its ratio is not judged.")

    def begin_scenario(self, scenario: Scenario) -> None:
        print(f"\n## {scenario.name}\n\n{scenario.about}.\n")
        self._print_head()

    def add(self, result: Result) -> None:
        self._results.append(result)
        self._print_result(result.row.name, result)

    def add_memory(self, scenario: Scenario, memory: list[Memory | None]) -> None:
        self._memory[scenario.name] = memory

    def add_failed_set_up(self, scenario: Scenario, error: str) -> None:
        self._failed_set_ups[scenario.name] = error

    def end(self) -> None:
        print("\n## Summary\n")
        self._print_head()
        for title, result, count in self._headlines():
            self._print_result(title, result, f"worst of {count}: {result.row.name}" if count > 1 else "")
        print("\n## Memory\n\nPeak resident memory during a scenario; anonymous memory at its end. In MiB.\n")
        _print_head("Scenario", [f"{size:,}" for size in self._sizes])
        for name, memory in self._memory.items():
            _print_line(name, [f"{one.peak_mib}; {one.anonymous_mib}" if one else "ended" for one in memory])
        self._print_verdict()

    def to_json(self) -> Json:
        rows = [
            {
                "name": result.name,
                "operation": result.row.operation,
                "ms": [result.ms(size) for size in self._sizes],
                "samples": [result.samples.get(size, []) for size in self._sizes],
                "errors": [result.errors.get(size) for size in self._sizes],
                "ratio": result.ratio,
                "target": result.target,
                "grows": result.row.grows,
                "isOver": result.is_over,
            }
            for result in self._results
        ]
        memory = {
            name: [one and {"peakMib": one.peak_mib, "anonymousMib": one.anonymous_mib} for one in memory]
            for name, memory in self._memory.items()
        }
        summary = [
            {"title": title, "row": result.name, "ratio": result.ratio} for title, result, _ in self._headlines()
        ]
        return {
            "sizes": self._sizes,
            "noiseFloorMs": NOISE_FLOOR_MS,
            "rows": rows,
            "summary": summary,
            "memory": memory,
            "failedSetUps": self._failed_set_ups,
        }

    def _headlines(self) -> list[tuple[str, Result, int]]:
        """Each with its worst result, and the number of results that it covers."""

        def badness(result: Result) -> tuple[bool, bool, float]:
            return bool(result.errors), not result.is_noise, result.ratio or result.ms(self._sizes[-1]) or 0

        found = []
        for headline in HEADLINES:
            if covered := [result for result in self._results if headline.covers(result.scenario, result.row)]:
                found.append((headline.title, max(covered, key=badness), len(covered)))
        return found

    def _print_head(self) -> None:
        comparison = ["Ratio", "Target"] if self._is_comparison else []
        _print_head("Job", [*(f"{size:,}" for size in self._sizes), *comparison, "Note"])

    def _print_result(self, name: str, result: Result, remark: str = "") -> None:
        cells = ["failed" if (ms := result.ms(size)) is None else f"{ms:,.2f}" for size in self._sizes]
        notes = [result.row.grows, remark]
        if self._is_comparison:
            cells += [f"{result.ratio:.1f}×" if result.ratio else "", f"{result.target:.3g}×"]
            notes = ["OVER" if result.is_over else "noise" if result.is_noise else "", *notes]
        _print_line(name, [*cells, "; ".join(filter(None, notes))])

    def _print_verdict(self) -> None:
        over = [result for result in self._results if result.is_over]
        failed = [result for result in self._results if result.errors]
        print(f"\nOf {len(self._results)} rows, {len(over)} are over their target and {len(failed)} failed.")
        for result in over:
            print(f"- OVER {result.name}: {result.ratio:.1f}×")
        for result in failed:
            for size, error in result.errors.items():
                print(f"- FAILED {result.name}, at {size:,}: {error}")
        for name, error in self._failed_set_ups.items():
            print(f"- FAILED to set up {name}, so none of its rows ran: {error}")


def _print_head(name: str, titles: list[str]) -> None:
    _print_line(name, titles)
    _print_line("-" * NAME_WIDTH, ["-" * (FIGURE_WIDTH - 1) + ":"] * len(titles))


def _print_line(name: str, cells: list[str]) -> None:
    print("|", " | ".join([name.ljust(NAME_WIDTH), *(cell.rjust(FIGURE_WIDTH) for cell in cells)]), "|", flush=True)
