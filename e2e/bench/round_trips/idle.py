"""Asks Linux whether processes have work to do. A thread that waits for a core has, however busy the machine is."""

import asyncio
import os
import time
from collections.abc import Callable, Iterable

# One look is not enough, because work can move to a thread that it has already passed.
QUIET_LOOKS = 3
LOOK_INTERVAL_SECONDS = 0.004


def _read(path: str) -> bytes:
    with open(path, "rb", buffering=0) as file:
        return file.read(4096)


def _is_busy(pid: int, with_children: bool) -> bool:
    try:
        for thread in os.listdir(f"/proc/{pid}/task"):
            folder = f"/proc/{pid}/task/{thread}"
            state = _read(f"{folder}/stat").rpartition(b") ")[2][:1]
            if state in b"RD":
                return True
            if with_children and any(_is_busy(int(child), True) for child in _read(f"{folder}/children").split()):
                return True
    except FileNotFoundError, ProcessLookupError:
        # A thread has just ended.
        return os.path.exists(f"/proc/{pid}")
    return False


async def wait_until_idle(
    servers: list[int], patience_seconds: float, clients: Iterable[int] = (), progress: Callable[[], int] = int
) -> bool:
    """Waits until all of them sleep and `progress` stands still. Returns False if that took too long."""
    deadline, quiet_looks = time.monotonic() + patience_seconds, 0
    while quiet_looks < QUIET_LOOKS:
        if time.monotonic() > deadline:
            return False
        before = progress()
        is_busy = any(_is_busy(pid, True) for pid in clients) or any(_is_busy(pid, False) for pid in servers)
        await asyncio.sleep(LOOK_INTERVAL_SECONDS)
        quiet_looks = 0 if is_busy or progress() != before else quiet_looks + 1
    return True
