"""Runs a cluster of one node on the loopback, and reads its CPU time and memory from Linux."""

from __future__ import annotations

import http.client
import json
import os
import random
import socket
import subprocess
import time
import uuid
from collections.abc import Callable
from dataclasses import dataclass
from pathlib import Path

from .client import FAILURES, HOST, Client, SweepError
from .credentials import Credentials, principal

LISTENERS = ("http", "internal", "peer", "metrics")
# Below Linux's range for outgoing connections, so that the ports are still free at the next start.
PORTS = range(20_000, 32_000)
START_SECONDS = 600
STOP_SECONDS = 120
# A node is idle once it uses less than this share of a core.
IDLE_SHARE = 0.06
MAX_IDLE_WAIT_SECONDS = 30


@dataclass
class Memory:
    peak_mib: int
    anonymous_mib: int


def _is_free(port: int) -> bool:
    with socket.socket() as probe:
        try:
            probe.bind((HOST, port))
        except OSError:
            return False
    return True


def free_ports(listeners: tuple[str, ...]) -> dict[str, int]:
    free = filter(_is_free, random.sample(PORTS, len(PORTS)))
    return dict(zip(listeners, free))


def lay_out(folder: Path) -> None:
    """Makes the folder of a new node. A copy of it can be started anywhere on this machine."""
    for name in ("api-keys", "backups"):
        (folder / name).mkdir(parents=True)
    cluster_id = str(uuid.uuid4())
    Credentials(folder, cluster_id).create()
    (folder / "node.json").write_text(json.dumps({"clusterId": cluster_id, "ports": free_ports(LISTENERS)}))


class Node:
    def __init__(self, binary: Path, folder: Path, memory_limit_mib: int) -> None:
        saved = json.loads((folder / "node.json").read_text())
        self.cluster_id: str = saved["clusterId"]
        self.ports: dict[str, int] = saved["ports"]
        self.credentials = Credentials(folder, self.cluster_id)
        self.logins: dict[str, dict[str, str]] = {}
        self.client = Client(self.ports["http"], self.ports["metrics"], self.logins)
        self._binary = binary
        self._folder = folder
        self._memory_limit_mib = memory_limit_mib
        self._process: subprocess.Popen[bytes] | None = None
        self._earlier_peak_mib = 0

    @property
    def pid(self) -> int:
        if self._process is None or self._process.poll() is not None:
            raise SweepError(f"the node has ended: {(self._folder / 'node.log').read_text()[-600:]}")
        return self._process.pid

    def start(self) -> None:
        options = {
            "cluster-id": self.cluster_id,
            "advertise": self._address("peer"),
            **{f"{name}-address": self._address(name) for name in LISTENERS},
            "data-dir": self._folder / "data",
            "tls-dir": self._folder / "tls",
            "api-keys-dir": self._folder / "api-keys",
            "bootstrap-token-file": self._folder / "bootstrap-token",
            "sealing-keys": self._folder / "sealing-keys",
            "backup-url": (self._folder / "backups").as_uri(),
            "backup-interval-seconds": 0,
            "memory-limit": self._memory_limit_mib << 20,
        }
        command = [str(self._binary), "run", *(f"--{name}={value}" for name, value in options.items())]
        environment = {name: value for name, value in os.environ.items() if not name.startswith(("CONFMAN_", "OTEL_"))}
        with open(self._folder / "node.log", "ab") as log:
            self._process = subprocess.Popen(command, env=environment, stdout=log, stderr=log)

    def initialise(self, root_admins: list[str]) -> None:
        body = {
            "token": (self._folder / "bootstrap-token").read_text(),
            "clusterId": self.cluster_id,
            "kubernetesNamespace": "sweep",
            "name": "sweep",
            "members": [self._address("peer")],
            "rootAdmins": [principal(user) for user in root_admins],
            "workflow": {"requireApproval": False, "minApprovers": 1},
            "stampKey": self.credentials.new_stamp_key(),
            "identity": self.credentials.identity(),
        }
        tls = self.credentials.operator_tls()

        def post() -> None:
            connection = http.client.HTTPSConnection(HOST, self.ports["internal"], context=tls, timeout=30)
            connection.request(
                "POST", "/internal/v1/initialise", json.dumps(body), {"Content-Type": "application/json"}
            )
            response = connection.getresponse()
            if response.status >= 300:
                raise SweepError(f"initialising got {response.status}: {response.read()!r}")

        self._repeat_until_it_works(post)

    def wait_until_ready(self) -> None:
        self._repeat_until_it_works(lambda: self.client.call(None, "GET", "/health/ready?level=linearizable"))

    def wait_until_idle(self) -> None:
        """Gives flushes and compactions time to end, so that no job is charged for them."""
        deadline, interval = time.monotonic() + MAX_IDLE_WAIT_SECONDS, 0.25
        while time.monotonic() < deadline:
            before = self.cpu_ms()
            time.sleep(interval)
            if self.cpu_ms() - before < IDLE_SHARE * interval * 1000:
                return

    def stop(self) -> None:
        self._earlier_peak_mib = self.memory().peak_mib
        self.client.close()
        if self._process is not None:
            self._process.terminate()
            self._process.wait(STOP_SECONDS)

    def kill(self) -> None:
        self.client.close()
        if self._process is not None:
            self._process.kill()
            self._process.wait()

    def cpu_ms(self) -> float:
        """User and system time since the start, to the nanosecond. Unlike schedstat, it includes ended threads."""
        # What clock_getcpuclockid(3) returns, which Python does not wrap.
        clock = (~self.pid << 3) | 2
        return time.clock_gettime_ns(clock) / 1e6

    def memory(self) -> Memory:
        """The peak of resident memory, over restarts too, and the anonymous memory now."""
        lines = Path(f"/proc/{self.pid}/status").read_text().splitlines()
        mib = {line.split(":")[0]: int(line.split()[1]) // 1024 for line in lines if line.endswith(" kB")}
        return Memory(max(mib["VmHWM"], self._earlier_peak_mib), mib["RssAnon"])

    def _address(self, listener: str) -> str:
        return f"{HOST}:{self.ports[listener]}"

    def _repeat_until_it_works(self, attempt: Callable[[], object]) -> None:
        deadline = time.monotonic() + START_SECONDS
        while self.pid:
            try:
                attempt()
                return
            except FAILURES:
                if time.monotonic() > deadline:
                    raise
            time.sleep(0.05)
