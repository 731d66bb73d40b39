"""Starts a Confman node and a Consul agent on the loopback interface, and calls them."""

import base64
import json
import os
import re
import subprocess
import sys
import tempfile
import time
from collections.abc import Callable, Iterator
from contextlib import closing, contextmanager, suppress
from dataclasses import dataclass
from http.client import HTTPConnection, HTTPMessage
from ipaddress import IPv4Address
from pathlib import Path
from typing import TypeVar

T = TypeVar("T")


def wait_for(what: str, condition: Callable[[], T | None]) -> T:
    deadline = time.monotonic() + 120
    while time.monotonic() < deadline:
        with suppress(ConnectionRefusedError):
            if result := condition():
                return result
        time.sleep(0.05)
    raise TimeoutError(f"waiting for {what}")


@contextmanager
def running(command: list[str], **variables: str) -> Iterator[Callable[[], str]]:
    """Yields a function that returns the process's output so far, and fails if it has exited."""
    with tempfile.TemporaryDirectory() as home, Path(home, "output").open("w") as log:
        # No client may pick up the developer's own Consul, Vault or Azure settings.
        environment = {"PATH": os.environ["PATH"], "HOME": home, "TMPDIR": home, "LC_ALL": "C.UTF-8", **variables}
        process = subprocess.Popen(command, env=environment, stdout=log, stderr=log)

        def output() -> str:
            assert process.poll() is None, f"{command[0]} exited"
            return Path(log.name).read_text(errors="replace")

        try:
            yield output
        except Exception:
            print(Path(log.name).read_text(errors="replace")[-5000:], file=sys.stderr)
            raise
        finally:
            process.kill()
            process.wait()


@dataclass
class Server:
    address: str
    headers: dict[str, str]

    def request(self, method: str, path: str, body: bytes | None = None) -> tuple[int, HTTPMessage, bytes]:
        with closing(HTTPConnection(self.address, timeout=60)) as connection:
            connection.request(method, path, body, self.headers)
            response = connection.getresponse()
            return response.status, response.headers, response.read()


class Node:
    def __init__(self, address: str) -> None:
        self.address = address
        tokens = re.findall(r'"token":"([^"]+)"', Server(address, {}).request("GET", "/ui/config.json")[2].decode())
        self.author, self.reviewer = tokens[:2]

    def post(self, path: str, body: dict, token: str | None = None) -> dict:
        headers = {"Authorization": f"Bearer {token or self.author}", "Content-Type": "application/json"}
        status, _, reply = Server(self.address, headers).request("POST", f"/api/v1{path}", json.dumps(body).encode())
        assert status in (200, 201), (path, status, reply)
        return json.loads(reply)

    def create(self, namespace: str, **governance: object) -> None:
        governance |= {"inherit": True, "workflow": {"requireApproval": True, "minApprovers": 1}}
        self.post("/namespaces", {"path": namespace, "settings": {"governance": governance}})

    def create_with_viewer(self, name: str) -> str:
        """Creates a top-level namespace, and returns an API key that can only read it."""
        self.create(f"/{name}", roles={"viewer": [f"key:{name}/reader"]})
        scope = {"namespace": f"/{name}", "readOnly": True}
        return self.post("/keys", {"name": f"{name}/reader", "environment": "test", "scope": scope})["key"]

    def allow_breaks(self, namespace: str) -> None:
        """Sets `workflow.warnings: warn`, which another user must approve."""
        api = Server(self.address, {"Authorization": f"Bearer {self.author}", "Content-Type": "application/json"})
        body = {"workflow": {"requireApproval": True, "minApprovers": 1, "warnings": "warn"}}
        status, _, reply = api.request("PUT", f"/api/v1/namespaces{namespace}:workflow", json.dumps(body).encode())
        assert status == 202, (status, reply)
        self.approve(json.loads(api.request("GET", f"/api/v1/publish-requests/{json.loads(reply)['requestId']}")[2]))

    def publish(self, namespace: str, values: dict, field: str = "value") -> None:
        """Submits a change set as one user, and approves it as another."""
        changes = [{"key": key, field: value} for key, value in values.items()]
        request = self.post("/publish-requests", {"namespace": namespace, "changes": changes})
        self.approve(request)

    def approve(self, request: dict) -> None:
        self.post(f"/publish-requests/{request['id']}/approve", {"digest": request["digest"]}, self.reviewer)

    def import_from_consul(self, name: str, values: dict[str, str]) -> None:
        """Replaces the keys of a top-level namespace by importing them as a `consul kv export`, and approves that."""
        export = [
            {"key": f"{name}/{key}", "flags": 0, "value": base64.b64encode(value.encode()).decode()}
            for key, value in values.items()
        ]
        self.import_file(name, json.dumps(export).encode(), f"--prefix={name}")

    def import_file(self, name: str, content: bytes, *flags: str) -> None:
        """Replaces the keys of a top-level namespace with the nested keys of a file, and approves that."""
        command = ["kubectl-confman", "import", f"/{name}", "--from-file=-", "--flatten=/", *flags]
        command += ["--prune", "--output=json", "--no-kubernetes", f"--url=http://{self.address}"]
        environment = {"PATH": os.environ["PATH"], "CONFMAN_TOKEN": self.author}
        request = subprocess.check_output(command, input=content, env=environment)
        self.approve(json.loads(request))


@contextmanager
def confman_node() -> Iterator[Node]:
    with running(["confman-node", "dev", "--port", "0"], CONFMAN_LOG="error") as output:
        yield Node(wait_for("the node", lambda: re.search(r"ready at http://([^;]+);", output()))[1])


def own_host() -> IPv4Address:
    """Returns a loopback address that only this run uses, for servers that cannot report a port that they chose."""
    return IPv4Address("127.192.0.0") + os.getpid()


@contextmanager
def consul_agent() -> Iterator[Server]:
    host = own_host()
    ports = {"http": 7500, "serf_lan": 7301, "server": 7300, "dns": -1, "grpc": -1, "serf_wan": -1}
    command = ["consul", "agent", "-dev", f"-bind={host}", f"-client={host}", "-log-level=error"]
    command += ["-hcl=disable_update_check=true", *(f"-hcl=ports{{{name}={port}}}" for name, port in ports.items())]
    with running(command) as output:
        agent = Server(f"{host}:{ports['http']}", {})
        wait_for("Consul", lambda: output() and b"consul" in agent.request("GET", "/v1/catalog/services")[2])
        yield agent
