"""Applies manifests, and measures how long they wait while no process has work to do. Such a wait is a timer."""

import asyncio
import json
import time
from collections.abc import Callable
from dataclasses import dataclass
from functools import partial

from company_sweep.client import Json, SweepError

from .company import SETTINGS, Company
from .idle import wait_until_idle
from .kubernetes import OPERATOR_USERS, WAIT_SECONDS
from .objects import config_set, namespace, settings

STEP_SECONDS = 0.1
TREE_NAMESPACES = 31


@dataclass
class Wait:
    seconds: float
    idle_seconds: float
    writes_per_object: float


def _edit(company: Company, keys: int) -> list[Json]:
    name = company.new_name("team")
    company.objects.declare(namespace(name, f"/co/{name}"))
    company.objects.publish(config_set(name, settings(SETTINGS, "first")))
    return [config_set(name, settings(keys, "second"))]


def _tree(company: Company, step: int) -> list[Json]:
    """A binary tree, in which the bits of a namespace's number spell its path."""
    top = company.new_name("tree")
    paths = ["/".join([f"/co/{top}", *(f"n{bit}" for bit in f"{n:b}"[1:])]) for n in range(1, TREE_NAMESPACES + 1)]
    return [namespace(f"{top}-{number}", path) for number, path in enumerate(paths)][::step]


REMOVAL = "manifests: an edit that removes a key until review"
COMMITS: dict[str, Callable[[Company], list[Json]]] = {
    "manifests: an edit until review": partial(_edit, keys=SETTINGS),
    REMOVAL: partial(_edit, keys=SETTINGS - 1),
    "manifests: five levels until Ready (parents first)": partial(_tree, step=1),
    "manifests: five levels until Ready (children first)": partial(_tree, step=-1),
}
# For how long after the apply a row may wait by design. Only later idle time counts.
ALLOWED_SECONDS: dict[str, float] = {
    # The operator's COMMIT_GRACE: another ConfigSet of the same commit may yet take over the key (ADR 34).
    REMOVAL: 5,
}


async def measure(company: Company, name: str) -> Wait:
    objects, kubernetes, pids = company.objects, company.kubernetes, company.server_pids
    items = COMMITS[name](company)
    await wait_until_idle(pids, WAIT_SECONDS)
    position = kubernetes.audit_position()
    listed = json.dumps({"apiVersion": "v1", "kind": "List", "items": items})
    kubernetes.kubectl("--context", "ada", "apply", "--server-side", "-f", "-", text=listed)

    began, idle_seconds = time.monotonic(), 0.0
    allowed_until = began + ALLOWED_SECONDS.get(name, 0)
    for item in items:
        is_done = objects.pending_request if item["kind"] == "ConfigSet" else objects.is_ready
        while not is_done(item):
            if time.monotonic() - began > WAIT_SECONDS:
                raise SweepError(f"{item['metadata']['name']} still waits: {objects.status(item)}")
            if await wait_until_idle(pids, WAIT_SECONDS) and not is_done(item):
                await asyncio.sleep(STEP_SECONDS)
                if time.monotonic() > allowed_until:
                    idle_seconds += STEP_SECONDS
    seconds = time.monotonic() - began

    writes = [
        call
        for call in kubernetes.calls_since(position, OPERATOR_USERS)
        if call["verb"] in ("create", "patch", "update", "delete") and call["objectRef"]["resource"] != "leases"
    ]
    return Wait(seconds, idle_seconds, len(writes) / len(items))
