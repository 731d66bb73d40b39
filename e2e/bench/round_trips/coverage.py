"""Checks that each command of the plugin has a row, or a reason why it has none."""

import re

from .kubernetes import REPOSITORY
from .rows import ROWS

SOURCES = REPOSITORY / "operator/plugin/src"

REASONS = {
    "validate": "works offline; make bench NAME=validate times it",
    "enable-review": "needs a cluster without review, and changes it for good",
    "reset-time": "needs a log whose time is ahead of the clock",
    "encryption-keys reencrypt": "needs secrets under an older encryption key, and waits until all are rewritten",
    "encryption-keys retire": "needs an older encryption key, and removes it from the cluster",
}


def commands() -> set[str]:
    """Reads clap's enums, so that the check needs no build. Those in `command/NAME` are the subcommands of NAME."""
    found = set()
    for source in [SOURCES / "command.rs", *(SOURCES / "command").rglob("*.rs")]:
        parent = source.relative_to(SOURCES).with_suffix("").parts[1:2]
        for body in re.findall(r"(?ms)^#\[derive\([^)]*\bSubcommand\b.*?^}", source.read_text()):
            for variant in re.findall(r"(?m)^    ([A-Z]\w*)", body):
                words = " ".join([*parent, re.sub(r"\B(?=[A-Z])", "-", variant)])
                found.add(words.lower().replace("_", "-"))
    return found


def problems() -> list[str]:
    known, excused = commands(), set(REASONS)
    lines = [row.line.split() for row in ROWS if not row.is_completion]
    measured = {words[0] for words in lines} | ({" ".join(words[:2]) for words in lines} & known)
    faults = {
        "has neither a row in round_trips/rows.py nor a reason in its coverage.py": known - measured - excused,
        "has a row or a reason, but is no command": (measured | excused) - known,
        "has a row, so remove its reason": excused & measured,
    }
    return [f"kubectl confman {name} {fault}" for fault, names in faults.items() for name in sorted(names)]
