"""Runs a local Kubernetes without pods, calls its API server, and reads its audit log."""

import csv
import http.client
import json
import shlex
import ssl
import subprocess
import time
from collections.abc import Callable, Iterable
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path

from company_sweep.client import FAILURES, HOST, Json, SweepError

REPOSITORY = Path(__file__).resolve().parents[3]
CACHE = Path.home() / ".cache/confman/kube"
KUBECTL = CACHE / "bin/kubectl"
# In the order in which they stop.
COMPONENTS = ("kube-scheduler", "kube-controller-manager", "kube-apiserver", "etcd")
SERVICE_ACCOUNT_PREFIX = "system:serviceaccount:confman-system:"
OPERATOR_USERS = [SERVICE_ACCOUNT_PREFIX + name for name in ("confman-operator", "confman-admission")]
PEOPLE = ["ada", "bob", "cleo", "platform"]
WAIT_SECONDS = 300
PARALLEL_CALLS = 6


def until[T](what: str, probe: Callable[[], T], pause: float = 0.2) -> T:
    """Returns the first true result. A failed call or a missing field means not yet."""
    deadline, last_error = time.monotonic() + WAIT_SECONDS, None
    while time.monotonic() < deadline:
        try:
            if found := probe():
                return found
        except (*FAILURES, KeyError) as error:
            last_error = error
        time.sleep(pause)
    raise SweepError(f"waited in vain until {what}: {last_error!r}")


def each[T, R](work: Callable[[T], R], items: Iterable[T]) -> list[R]:
    with ThreadPoolExecutor(PARALLEL_CALLS) as pool:
        return list(pool.map(work, items))


class Kubernetes:
    def __init__(self, name: str, scratch: Path, environment: dict[str, str]) -> None:
        self.name = name
        self.folder = CACHE / "clusters" / name
        self.pki = self.folder / "pki"
        self._scratch = scratch
        self._environment = {**environment, "KUBEBUILDER_ASSETS": str(scratch / "assets")}

    def up(self) -> None:
        self._wrap_components()
        self._cluster("up", "--level", "control")
        self._kubeconfig = self._cluster("kubeconfig").strip()
        self.port: int = int(self._config()["clusters"][0]["cluster"]["server"].rpartition(":")[2])
        self._tls = ssl.create_default_context(cafile=self.pki / "ca.crt")
        # The cluster's certificates lack extensions that only the strict mode asks for.
        self._tls.verify_flags &= ~ssl.VERIFY_X509_STRICT
        self._tokens = {line[1]: line[0] for line in csv.reader((self.pki / "tokens.csv").read_text().splitlines())}

    def stop(self) -> None:
        for component in COMPONENTS:
            self._cluster("stop", component, check=False)

    def down(self) -> None:
        self._cluster("down")

    def server_pids(self) -> list[int]:
        """Of the components that answer a call."""
        records = (self.folder / "processes" / f"{name}.json" for name in ("kube-apiserver", "etcd"))
        return [json.loads(record.read_text())["id"] for record in records]

    def write_kubeconfig(self, path: Path, port: int, token: str | None = None) -> Path:
        """Each person has a context. With `token`, all of them use that in place of their certificate."""
        config = self._config()
        config["clusters"][0]["cluster"]["server"] = f"https://{HOST}:{port}"
        for context in config["contexts"]:
            context["context"]["namespace"] = "config"
        for user in config["users"] if token else []:
            user["user"] = {"token": token}
        path.write_text(json.dumps(config))
        return path

    def kubectl(self, *arguments: str, text: str = "") -> str:
        return self._run([KUBECTL, "--kubeconfig", self._kubeconfig, *arguments], text)

    def call(
        self, method: str, path: str, body: Json | None = None, user: str = "platform", kind: str = "json"
    ) -> Json:
        connection = http.client.HTTPSConnection(HOST, self.port, context=self._tls, timeout=WAIT_SECONDS)
        headers = {"Authorization": f"Bearer {self._tokens[user]}", "Content-Type": f"application/{kind}"}
        try:
            connection.request(method, path, body and json.dumps(body), headers)
            response = connection.getresponse()
            answer = response.read()
        finally:
            connection.close()
        if response.status >= 300:
            raise SweepError(f"{method} {path} got {response.status}: {answer[:600].decode(errors='replace')}")
        return json.loads(answer)

    def get(self, path: str) -> Json:
        return self.call("GET", path)

    def patch(self, path: str, body: Json, user: str = "platform") -> Json:
        return self.call("PATCH", path, body, user, "merge-patch+json")

    def audit_position(self) -> int:
        return (self._scratch / "audit.log").stat().st_size

    def calls_since(self, position: int, users: list[str]) -> list[Json]:
        with open(self._scratch / "audit.log", "rb") as log:
            log.seek(position)
            events = [json.loads(line) for line in log if line.startswith(b'{"kind"') and line.endswith(b"\n")]
        return [event for event in events if event["user"]["username"] in users]

    def _config(self) -> Json:
        return json.loads(self.kubectl("config", "view", "--raw", "--flatten", "-o", "json"))

    def _wrap_components(self) -> None:
        """Logs each call once, and keeps the node's pod ready although no kubelet reports."""
        policy = {
            "apiVersion": "audit.k8s.io/v1",
            "kind": "Policy",
            "omitStages": ["ResponseStarted", "ResponseComplete"],
            "rules": [{"level": "Metadata", "users": PEOPLE + OPERATOR_USERS}],
        }
        (self._scratch / "audit.json").write_text(json.dumps(policy))
        flags = {
            "kube-apiserver": [
                f"--audit-policy-file={self._scratch / 'audit.json'}",
                f"--audit-log-path={self._scratch / 'audit.log'}",
                "--audit-log-maxsize=4000",
            ],
            "kube-controller-manager": ["--controllers=*,-node-lifecycle-controller,-taint-eviction-controller"],
        }
        (self._scratch / "assets").mkdir(exist_ok=True)
        for name, added in flags.items():
            wrapper = self._scratch / "assets" / name
            wrapper.write_text(f'#!/bin/sh\nexec {shlex.quote(str(CACHE / "bin" / name))} "$@" {shlex.join(added)}\n')
            wrapper.chmod(0o755)

    def _cluster(self, verb: str, *arguments: str, check: bool = True) -> str:
        return self._run([REPOSITORY / "e2e/kube/cluster", verb, "--name", self.name, *arguments], check=check)

    def _run(self, command: list[str | Path], text: str = "", check: bool = True) -> str:
        done = subprocess.run(command, input=text, env=self._environment, text=True, capture_output=True, check=False)
        if check and done.returncode:
            raise SweepError(f"{shlex.join(map(str, command))} failed: {done.stderr[-1000:]}")
        return done.stdout
