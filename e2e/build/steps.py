#!/usr/bin/env python3
"""Runs the steps of the lints and tests, stops those that hang, and reports how long each one took.

Results are appended to the file that CONFMAN_STEP_RESULTS names. With CONFMAN_SKIP_PASSED=true, a step that has passed
there is not run again, and one in which only some Rust tests failed gets their names in CONFMAN_ONLY_TESTS.

CPU time is that of the whole machine, because the processes of a local Kubernetes are no children of their step. Steps
that overlap get equal shares of it. With CONFMAN_ALONE=true none overlap, so on a quiet machine each gets its own.
"""

from __future__ import annotations

import argparse
import contextlib
import json
import os
import re
import signal
import subprocess
import sys
import tempfile
import time
from dataclasses import asdict, dataclass, field
from pathlib import Path

# Rust's test harness names a test once it has run for a minute, and again when it ends.
SLOW_TEST = re.compile(r"test (\S+) has been running for over (\d+) seconds")
ENDED_TEST = re.compile(r"test (\S+)(?: - should panic)? \.\.\. ")
STARTED_BINARY = re.compile(r"^running \d+ tests?$", re.MULTILINE)
ENDED_BINARY = re.compile(r"^test result: \w+\. (\d+) passed", re.MULTILINE)
FAILED_TESTS = re.compile(r"^failures:\n((?:    \S+\n)+)\ntest result: FAILED", re.MULTILINE)
TEST_TIMEOUT = int(os.environ.get("CONFMAN_TEST_TIMEOUT") or 900)
STEP_TIMEOUT = int(os.environ.get("CONFMAN_STEP_TIMEOUT") or 3600)
# A step that calls this program itself must not see these.
RESULTS = Path(os.environ.pop("CONFMAN_STEP_RESULTS", os.devnull))
SKIP_PASSED = os.environ.pop("CONFMAN_SKIP_PASSED", "") == "true"
ALONE = os.environ.get("CONFMAN_ALONE") == "true"
POLL_SECONDS = 0.1
GRACE_SECONDS = 5
KINDS = ("setup", "lint", "test")


@dataclass
class Result:
    name: str
    kind: str
    has_passed: bool
    seconds: float
    cpu_seconds: float
    failed_tests: list[str] = field(default_factory=list)


def read_results() -> dict[str, Result]:
    """Returns the latest result of each step."""
    lines = RESULTS.read_text().splitlines() if RESULTS.exists() else []
    results = [Result(**json.loads(line)) for line in lines]
    return {result.name: result for result in results}


def record(result: Result) -> None:
    with RESULTS.open("a") as file:
        file.write(json.dumps(asdict(result)) + "\n")


def read_cpu_seconds() -> float:
    """Returns how long this machine's CPUs have been busy. Only Linux tells; elsewhere it is always 0."""
    if sys.platform != "linux":
        return 0
    user, nice, system, _idle, _iowait, irq, softirq = map(int, Path("/proc/stat").read_text().split()[1:8])
    return (user + nice + system + irq + softirq) / os.sysconf("SC_CLK_TCK")


def find_failed_tests(output: str) -> list[str]:
    """Returns the Rust tests that failed, or none if a test binary ended early and so did not run all of its tests."""
    if len(STARTED_BINARY.findall(output)) != len(ENDED_BINARY.findall(output)):
        return []
    return [name for names in FAILED_TESTS.findall(output) for name in names.split()]


class Step:
    """A running command. Its output is printed in one piece when it ends, unless it is a setup step."""

    def __init__(self, name: str, command: str, log: Path, kind: str, only_tests: list[str]) -> None:
        self.name = name
        self.command = command
        self.log = log
        self.kind = kind
        self.is_setup = kind == "setup"
        self.only_tests = only_tests
        self.started_at = time.monotonic()
        self.cpu_seconds = 0.0
        self.stopped_at: float | None = None
        self.errors: list[str] = []
        self.slow_tests: dict[str, float] = {}
        self.scanned_bytes = 0
        if self.is_setup:
            print(f"==> {name}", flush=True)
        # A file, because a server that outlives the step would keep a pipe open.
        with log.open("ab") as output:
            self.process = subprocess.Popen(
                ["bash", "-c", command],
                env={**os.environ, "CONFMAN_ONLY_TESTS": " ".join(only_tests)},
                stdin=subprocess.DEVNULL,
                stdout=None if self.is_setup else output,
                stderr=subprocess.STDOUT,
                process_group=0,
            )

    def send_signal(self, number: int) -> None:
        # macOS denies a signal to a group whose processes have all exited.
        with contextlib.suppress(ProcessLookupError, PermissionError):
            os.killpg(self.process.pid, number)

    def track_slow_tests(self, now: float) -> None:
        with self.log.open("rb") as log:
            log.seek(self.scanned_bytes)
            lines, newline, _ = log.read().rpartition(b"\n")
        self.scanned_bytes += len(lines + newline)
        for line in lines.decode(errors="replace").splitlines():
            if slow := SLOW_TEST.search(line):
                self.slow_tests[slow[1]] = now - int(slow[2])
            elif ended := ENDED_TEST.search(line):
                self.slow_tests.pop(ended[1], None)

    def stop_if_hung(self, now: float) -> None:
        if self.stopped_at is not None:
            if now - self.stopped_at > GRACE_SECONDS:
                self.send_signal(signal.SIGKILL)
            return
        self.track_slow_tests(now)
        for test, started_at in self.slow_tests.items():
            if now - started_at > TEST_TIMEOUT:
                self.errors.append(f"test {test} timed out after {TEST_TIMEOUT} s (CONFMAN_TEST_TIMEOUT)")
        if now - self.started_at > STEP_TIMEOUT and not self.is_setup:
            self.errors.append(f"step {self.name} timed out after {STEP_TIMEOUT} s (CONFMAN_STEP_TIMEOUT)")
        if self.errors:
            self.stopped_at = now
            self.send_signal(signal.SIGTERM)

    def poll(self) -> Result | None:
        """Prints and returns the result, once the command has ended."""
        now = time.monotonic()
        if self.process.poll() is None:
            self.stop_if_hung(now)
            return None
        if self.stopped_at is not None:
            time.sleep(max(0, self.stopped_at + GRACE_SECONDS - now))
            self.send_signal(signal.SIGKILL)

        output = self.log.read_text(errors="replace")
        passed_tests = sum(map(int, ENDED_BINARY.findall(output)))
        if self.process.returncode == 0 and passed_tests < len(self.only_tests):
            self.errors.append("a test that had failed no longer exists; the next rerun runs the whole step")
        has_passed = self.process.returncode == 0 and not self.errors
        failed_tests = [] if has_passed or self.errors else find_failed_tests(output)
        result = Result(self.name, self.kind, has_passed, now - self.started_at, self.cpu_seconds, failed_tests)
        self.print_output(result)
        return result

    def print_output(self, result: Result) -> None:
        lines = [] if self.is_setup else [f"==> {self.name}", *self.log.read_text(errors="replace").splitlines()]
        lines += [f"error: {error}" for error in self.errors]
        if result.has_passed:
            lines.append(f"    {self.name}: done in {result.seconds:.0f} s")
        else:
            status = self.process.returncode
            lines.append(f"    {self.name}: FAILED with status {status} after {result.seconds:.0f} s: {self.command}")
        print("\n".join(lines), flush=True)


def run(steps: list[tuple[str, str]], jobs: int, kind: str) -> bool:
    """Runs `steps` in order, `jobs` at a time, and returns whether all passed. A failure stops none of the others."""
    earlier = read_results() if SKIP_PASSED else {}
    passed_before = {name for name, result in earlier.items() if result.has_passed}
    waiting = [(name, command) for name, command in steps if kind == "setup" or name not in passed_before]
    running: list[Step] = []
    have_all_passed = True
    cpu_seconds = read_cpu_seconds()
    with tempfile.TemporaryDirectory() as logs:
        try:
            while waiting or running:
                while waiting and len(running) < jobs:
                    name, command = waiting.pop(0)
                    only_tests = earlier[name].failed_tests if name in earlier else []
                    running.append(Step(name, command, Path(logs, str(len(waiting))), kind, only_tests))
                time.sleep(POLL_SECONDS)
                before, cpu_seconds = cpu_seconds, read_cpu_seconds()
                share = (cpu_seconds - before) / len(running)
                for step in running.copy():
                    step.cpu_seconds += share
                    if result := step.poll():
                        running.remove(step)
                        record(result)
                        have_all_passed &= result.has_passed
        finally:
            for step in running:
                step.send_signal(signal.SIGTERM)
            for step in running:
                print(f"==> {step.name} (interrupted)", step.log.read_text(errors="replace"), sep="\n")
    return have_all_passed


def format_duration(seconds: float) -> str:
    minutes, rest = divmod(round(seconds), 60)
    return f"{minutes}:{rest:02}"


def print_table() -> None:
    row = "{:<42} {:<6} {:>6} {:>6}"
    print(row.format("STEP", "RESULT", "TIME", "CPU"))
    results = read_results().values()
    for result in results:
        verdict = "passed" if result.has_passed else "FAILED"
        print(row.format(result.name, verdict, format_duration(result.seconds), format_duration(result.cpu_seconds)))
    totals = {kind: sum(result.cpu_seconds for result in results if result.kind == kind) for kind in KINDS}
    print("CPU time:", ", ".join(f"{kind} {format_duration(seconds)}" for kind, seconds in totals.items()))


def main() -> int:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--jobs", type=int, default=1, help="how many steps run at once")
    parser.add_argument(
        "--kind", choices=KINDS, default="test", help="setup steps always run, with live output and no timeout"
    )
    parser.add_argument("--table", action="store_true", help="print the recorded results")
    parser.add_argument("words", nargs="*", metavar="NAME COMMAND")
    arguments = parser.parse_args()
    if arguments.table:
        print_table()
        return 0
    steps = list(zip(arguments.words[::2], arguments.words[1::2]))
    if len(dict(steps)) * 2 != len(arguments.words) or arguments.jobs < 1:
        parser.error("each step needs a name of its own and a command, and --jobs must be at least 1")
    for number in (signal.SIGHUP, signal.SIGINT, signal.SIGTERM):
        signal.signal(number, lambda received, _frame: sys.exit(128 + received))
    return 0 if run(steps, 1 if ALONE else arguments.jobs, arguments.kind) else 1


if __name__ == "__main__":
    sys.exit(main())
