#!/usr/bin/env python3
"""Counts the round trips, calls and bytes of each `kubectl confman` command, and finds timers that delay manifests.

Each company has a local Kubernetes, an operator and a node of its own on the loopback. Needs Linux. Fails if a row
misses its target, or if a command prints less over a slow network.
"""

import argparse
import asyncio
import os
import signal
import sys
import tempfile
from pathlib import Path

from company_sweep.client import FAILURES
from round_trips import coverage, timers
from round_trips.company import Company
from round_trips.measuring import bench_for
from round_trips.report import Report
from round_trips.rows import ROWS, Row
from sweep import sizes

MIN_SIZE = 4
STOP_SIGNALS = (signal.SIGINT, signal.SIGTERM)


def parse_arguments() -> argparse.Namespace:
    parser = argparse.ArgumentParser(description=__doc__)
    add = parser.add_argument
    add("binaries", nargs="?", type=Path, metavar="DIR", help="has confman-node, confman-operator and kubectl-confman")
    add("--plugin", type=Path, metavar="FILE", help="another kubectl-confman")
    add("--sizes", type=sizes, default="20,200", help="services of each company (default: %(default)s)")
    add("--only", default="", metavar="SUBSTRING,...", help="only the rows with one of these in their name")
    add("--keep", type=Path, metavar="DIR", help="build the companies there, or start from a copy of those built there")
    add("--list", action="store_true", help="print the names of the rows, and the commands without one")
    add("--check", action="store_true", help="only check that each command has a row or a reason")
    arguments = parser.parse_args()
    if arguments.check or arguments.list:
        return arguments

    if not arguments.binaries:
        parser.error("DIR is required")
    if arguments.sizes[0] < MIN_SIZE:
        parser.error(f"a company needs at least {MIN_SIZE} services")
    arguments.plugin = arguments.plugin or arguments.binaries / "kubectl-confman"
    for program in (arguments.binaries / "confman-node", arguments.binaries / "confman-operator", arguments.plugin):
        if not (program.is_file() and os.access(program, os.X_OK)):
            parser.error(f"{program} must be an executable file")
    return arguments


def interrupt_once(*_: object) -> None:
    """A second signal would interrupt the clean-up, and leave a Kubernetes running."""
    for number in STOP_SIGNALS:
        signal.signal(number, signal.SIG_IGN)
    raise KeyboardInterrupt


async def measure(company: Company, rows: list[Row], commits: list[str], report: Report) -> None:
    async with bench_for(company) as bench:
        for row in rows:
            try:
                report.samples[row.name].append(sample := await bench.measure(row))
                print(f"  {row.name}: {sample.traffic.trips} round trips", file=sys.stderr)
            except FAILURES as error:
                report.add_failure(row.name, company.size, error)
    for name in commits:
        try:
            report.waits[name].append(await timers.measure(company, name))
        except FAILURES as error:
            report.add_failure(name, company.size, error)


def main() -> int:
    arguments = parse_arguments()
    if problems := coverage.problems():
        sys.exit("\n".join(problems))
    if arguments.check:
        return 0

    wanted = arguments.only.split(",")
    rows = [row for row in ROWS if any(part in row.name for part in wanted)]
    commits = [name for name in timers.COMMITS if any(part in name for part in wanted)]
    if not (rows or commits):
        sys.exit(f"No row matches {arguments.only!r}; --list prints their names.")
    if arguments.list:
        print(*(row.name for row in rows), *commits, sep="\n")
        if not arguments.only:
            print(*(f"no row for {name}: {reason}" for name, reason in coverage.REASONS.items()), sep="\n")
        return 0

    for number in STOP_SIGNALS:
        signal.signal(number, interrupt_once)
    report = Report(arguments.sizes)
    with tempfile.TemporaryDirectory(prefix="confman-trips-") as scratch:
        for size in arguments.sizes:
            folder = Path(arguments.keep or scratch).resolve() / str(size)
            company = Company(size, arguments.binaries.resolve(), arguments.plugin.resolve(), folder)
            try:
                with company.running(keep=arguments.keep is not None):
                    asyncio.run(measure(company, rows, commits, report))
            except FAILURES as error:
                report.add_failure("the set-up", size, error)
    return 0 if report.print(rows, commits) else 1


if __name__ == "__main__":
    sys.exit(main())
