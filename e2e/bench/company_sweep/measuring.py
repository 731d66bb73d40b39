"""Builds the companies, and measures a scenario's rows in all of them."""

from __future__ import annotations

import contextlib
import json
import shutil
import statistics
import sys
import time
from collections.abc import Iterator
from dataclasses import dataclass, field
from pathlib import Path

from . import coverage
from .client import FAILURES, SweepError
from .company import ROOT_ADMINS, TEMPORARY_HOURS, Company, Kind
from .node import Node, lay_out
from .rows import Row, Turn
from .scenarios import DEFAULT_MEMORY_MIB, Scenario

TEAM_TARGET = 2.0
# A job that grows with the company may grow this much faster than it.
GROWTH_ALLOWANCE = 1.5
# A row that costs less at every size is not judged: waking the node's threads varies by a good part of this.
NOISE_FLOOR_MS = 0.5
REPETITIONS = 7
# A row gets no more than the minimum once it has taken this long.
ROW_SECONDS = 3
MIN_REPETITIONS = 3


def progress(text: str) -> None:
    print(text, file=sys.stderr, flush=True)


@dataclass
class Result:
    scenario: Scenario
    row: Row
    sizes: list[int]
    # In ms, by size.
    samples: dict[int, list[float]] = field(default_factory=dict)
    errors: dict[int, str] = field(default_factory=dict)

    @property
    def name(self) -> str:
        return self.scenario.full_name(self.row)

    def ms(self, size: int) -> float | None:
        return None if size in self.errors else statistics.median(self.samples[size])

    @property
    def ratio(self) -> float | None:
        """Of the largest company to the smallest."""
        first, last = self.ms(self.sizes[0]), self.ms(self.sizes[-1])
        return last / first if len(self.sizes) > 1 and first and last else None

    @property
    def target(self) -> float:
        growth = GROWTH_ALLOWANCE * self.sizes[-1] / self.sizes[0]
        return max(TEAM_TARGET, growth) if self.row.grows else TEAM_TARGET

    @property
    def is_noise(self) -> bool:
        return not self.errors and all(statistics.median(ms) < NOISE_FLOOR_MS for ms in self.samples.values())

    @property
    def is_over(self) -> bool:
        return self.ratio is not None and self.ratio > self.target and not self.is_noise


class Workshop:
    """Keeps each built company in a folder of `store`, and runs nodes on copies in `scratch`."""

    def __init__(self, binary: Path, store: Path, scratch: Path) -> None:
        self._binary = binary
        self._store = store
        self._scratch = scratch

    @contextlib.contextmanager
    def companies(self, scenario: Scenario, sizes: list[int]) -> Iterator[list[Company]]:
        originals = [self._built(scenario.kind, size) for size in sizes]
        with contextlib.ExitStack() as cleanup:
            companies = []
            for size, original in zip(sizes, originals):
                folder = shutil.copytree(original, self._scratch / f"running-{size}")
                cleanup.callback(shutil.rmtree, folder)
                node = Node(self._binary, folder, scenario.memory_limit_mib)
                cleanup.callback(node.kill)
                companies.append(self._resume(Company(node, scenario.kind, size), folder))
            for company in companies[1:] or companies:
                company.add_temporary_values_elsewhere(scenario.more_temporary_values)
            for company in companies:
                company.node.wait_until_idle()
                progress(f"{scenario.name}: the node of {company.size} namespaces is process {company.node.pid}")
            yield companies

    def _resume(self, company: Company, folder: Path) -> Company:
        saved = json.loads((folder / "company.json").read_text())
        company.requests, company.api_keys = saved["requests"], saved["apiKeys"]
        company.node.start()
        company.node.wait_until_ready()
        company.log_in()
        company.start_applications()
        return company

    def _built(self, kind: Kind, size: int) -> Path:
        folder = self._store / f"{kind.name}-{size}"
        record = folder / "company.json"
        # The temporary values of an older company would expire during the run.
        if record.exists() and time.time() - record.stat().st_mtime < TEMPORARY_HOURS * 3600 * 0.75:
            return folder
        if (folder / "node.json").exists():
            shutil.rmtree(folder)
        progress(f"Building {folder}")
        start = time.monotonic()
        lay_out(folder)
        node = Node(self._binary, folder, DEFAULT_MEMORY_MIB)
        company = Company(node, kind, size)
        try:
            node.start()
            node.initialise(ROOT_ADMINS)
            node.wait_until_ready()
            company.build()
            node.wait_until_idle()
            memory = node.memory()
            node.stop()
        finally:
            node.kill()
        record.write_text(json.dumps({"requests": company.requests, "apiKeys": company.api_keys}))
        seconds = time.monotonic() - start
        progress(f"Built in {seconds:.0f} s: peak {memory.peak_mib} MiB, then {memory.anonymous_mib} MiB anonymous")
        return folder


def measure(scenario: Scenario, row: Row, companies: list[Company], repetitions: int | None) -> Result:
    """The companies take turns, because a shared machine's speed drifts. A first round warms the caches."""
    result = Result(scenario, row, [company.size for company in companies])
    _play_round(result, companies)
    result.samples.clear()
    deadline = time.monotonic() + ROW_SECONDS
    for done in range(1, (repetitions or 3 * REPETITIONS) + 1):
        _play_round(result, companies)
        # A row that seems to miss its target gets more repetitions, in case that is chance.
        has_enough = done >= REPETITIONS and not result.is_over
        is_late = done >= MIN_REPETITIONS and time.monotonic() > deadline
        if repetitions is None and (has_enough or is_late):
            break
    return result


def _play_round(result: Result, companies: list[Company]) -> None:
    row = result.row
    for company in companies:
        if company.size in result.errors:
            continue
        turn = Turn(company, row.user)
        try:
            row.job(turn)
            if row.operation and not any(map(coverage.operations()[row.operation].matches, turn.timed_calls)):
                raise SweepError(f"the job does not time {row.operation}")
        except FAILURES as error:
            result.errors[company.size] = str(error) or repr(error)
        else:
            result.samples.setdefault(company.size, []).append(turn.ms)
