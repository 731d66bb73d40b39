#!/usr/bin/env python3
"""Gives one team the same jobs in companies of different sizes, and compares the node's CPU time for each job.

Each company has a node of its own on the loopback. Needs Linux and the `openssl` program. Fails if a job gets an
unexpected status, or grows more than its target.
"""

from __future__ import annotations

import argparse
import json
import os
import shutil
import signal
import sys
import tempfile
from pathlib import Path

from company_sweep import coverage
from company_sweep.client import FAILURES
from company_sweep.company import Company
from company_sweep.measuring import Workshop, measure
from company_sweep.node import Memory
from company_sweep.report import Report
from company_sweep.scenarios import SCENARIOS, Scenario

SHARED_MEMORY = Path("/dev/shm")
MIN_SHARED_MEMORY_BYTES = 8 << 30


def positive(text: str) -> int:
    if int(text) < 1:
        raise ValueError(text)
    return int(text)


def sizes(text: str) -> list[int]:
    return sorted({positive(part) for part in text.split(",")})


def parse_arguments() -> argparse.Namespace:
    parser = argparse.ArgumentParser(description=__doc__)
    add = parser.add_argument
    add("binary", nargs="?", type=Path, metavar="NODE_BINARY", help="confman-node, best an optimised one")
    add("--sizes", type=sizes, default="200,2000", help="namespaces of each company (default: %(default)s)")
    add("--only", default="", metavar="SUBSTRING,...", help="only the rows with one of these in their name")
    add("--json", type=Path, metavar="FILE", help="also write the figures there")
    add("--keep", type=Path, metavar="DIR", help="build the companies there, or reuse those built in the last 18 hours")
    add("--repetitions", type=positive, metavar="N", help="repeat each job exactly N times, such as for a profile")
    add("--list", action="store_true", help="print the names of the rows, and the operations without one")
    add("--check", action="store_true", help="only check that each OpenAPI operation has a row or a reason")
    arguments = parser.parse_args()
    if not (arguments.check or arguments.list or (arguments.binary and os.access(arguments.binary, os.X_OK))):
        parser.error("NODE_BINARY must be an executable file")
    return arguments


def scratch_parent() -> Path | None:
    """Prefers memory to a disk, whose syncs slow the set-up and add the same CPU time to a write at every size."""
    has_room = SHARED_MEMORY.is_dir() and shutil.disk_usage(SHARED_MEMORY).free > MIN_SHARED_MEMORY_BYTES
    return SHARED_MEMORY if has_room and "TMPDIR" not in os.environ else None


def memory_of(company: Company) -> Memory | None:
    try:
        return company.node.memory()
    except FAILURES:
        return None


def sweep(arguments: argparse.Namespace, scenarios: list[Scenario]) -> Report:
    report = Report(arguments.sizes)
    report.begin()
    with tempfile.TemporaryDirectory(prefix="confman-sweep-", dir=scratch_parent()) as name:
        scratch = Path(name).resolve()
        workshop = Workshop(arguments.binary.resolve(), (arguments.keep or scratch).resolve(), scratch)
        for scenario in scenarios:
            try:
                with workshop.companies(scenario, arguments.sizes) as companies:
                    report.begin_scenario(scenario)
                    for row in scenario.rows:
                        report.add(measure(scenario, row, companies, arguments.repetitions))
                    report.add_memory(scenario, [memory_of(company) for company in companies])
            except FAILURES as error:
                report.add_failed_set_up(scenario, str(error) or repr(error))
    report.end()
    return report


def main() -> int:
    arguments = parse_arguments()
    if problems := coverage.problems([row for scenario in SCENARIOS for row in scenario.rows]):
        sys.exit("\n".join(problems))
    if arguments.check:
        return 0

    narrowed = [scenario.narrowed(arguments.only.split(",")) for scenario in SCENARIOS]
    scenarios = [scenario for scenario in narrowed if scenario.rows]
    if not scenarios:
        sys.exit(f"No row matches {arguments.only!r}; --list prints their names.")
    if arguments.list:
        print(*(scenario.full_name(row) for scenario in scenarios for row in scenario.rows), sep="\n")
        if not arguments.only:
            print(*(f"no row for {name}: {reason}" for name, reason in coverage.REASONS.items()), sep="\n")
        return 0

    # Ends the nodes and removes their folders, as Ctrl-C does.
    signal.signal(signal.SIGTERM, signal.default_int_handler)
    report = sweep(arguments, scenarios)
    if arguments.json:
        arguments.json.write_text(json.dumps(report.to_json(), indent=1) + "\n")
    return 0 if report.has_passed else 1


if __name__ == "__main__":
    sys.exit(main())
