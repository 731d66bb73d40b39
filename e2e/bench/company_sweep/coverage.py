"""Checks that each operation of the OpenAPI document has a row, or a reason why it has none."""

from __future__ import annotations

import functools
import json
import re
from dataclasses import dataclass
from pathlib import Path

from .client import Call
from .rows import Row

DOCUMENT = Path(__file__).resolve().parents[3] / "node/api/openapi.json"

REASONS = {
    "ChangeMembership": "needs a second node, and touches no namespace",
    "TransferLeader": "needs a second node, and touches no namespace",
    "ResetTime": "needs a log whose time is ahead of the clock",
    "RolloutRoot": "the company's root has no rollout; Rollout measures the same handler",
    "DecideRolloutRoot": "the company's root has no rollout; DecideRollout measures the same handler",
}


@dataclass
class Operation:
    method: str
    template: str

    def matches(self, call: Call) -> bool:
        pattern = ".+".join(re.escape(part) for part in re.split(r"\{\w+\}", self.template))
        return call.method == self.method and re.fullmatch(pattern, call.target.split("?")[0]) is not None


@functools.cache
def operations() -> dict[str, Operation]:
    """By operationId."""
    return {
        operation["operationId"]: Operation(method.upper(), template)
        for template, methods in json.loads(DOCUMENT.read_text())["paths"].items()
        for method, operation in methods.items()
        if method != "parameters"
    }


def problems(rows: list[Row]) -> list[str]:
    documented, excused = set(operations()), set(REASONS)
    measured = {row.operation for row in rows if row.operation}
    faults = {
        "has neither a row in company_sweep nor a reason in its coverage.py": documented - measured - excused,
        "has a row, but is not in the OpenAPI document": measured - documented,
        "has a reason, but is not in the OpenAPI document": excused - documented,
        "has a row, so remove its reason": excused & measured,
    }
    return [f"{name} {fault}" for fault, names in faults.items() for name in sorted(names)]
