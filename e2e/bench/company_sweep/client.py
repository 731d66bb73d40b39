"""Calls a node over HTTP, and fails on any status that the caller did not expect."""

from __future__ import annotations

import http.client
import json
import time
from collections.abc import Iterable
from dataclasses import dataclass, field
from typing import Any

HOST = "127.0.0.1"
# Paths that are not below /api/v1.
OWN_PREFIXES = ("/health", "/metrics", "/spring/", "/v1/kv/", "/azure/")
# The node closes a connection that has been idle for 30 seconds.
MAX_IDLE_SECONDS = 20
TIMEOUT_SECONDS = 700
PARALLEL_CALLS = 24
OVERLOAD_RETRIES = 10

Json = dict[str, Any]


class SweepError(Exception):
    """The node did not do what a job or the set-up needs."""


# What can go wrong in a call.
FAILURES = (SweepError, OSError, http.client.HTTPException)


@dataclass
class Call:
    user: str | None
    method: str
    path: str
    # Sent as JSON, unless it is bytes or None.
    body: object = None
    headers: dict[str, str] = field(default_factory=dict)

    @property
    def target(self) -> str:
        return self.path if self.path.startswith(OWN_PREFIXES) else "/api/v1" + self.path


@dataclass
class Reply:
    call: Call
    status: int
    body: bytes

    def json(self) -> Json:
        return json.loads(self.body)

    def expect(self, status: int | None = None) -> Reply:
        """Requires that status or, without one, any success."""
        if self.status == status or (status is None and 200 <= self.status < 300):
            return self
        start = self.body[:400].decode(errors="replace")
        raise SweepError(f"{self.call.method} {self.call.path} got {self.status}, not {status or '2xx'}: {start}")


class Connection:
    def __init__(self, port: int, logins: dict[str, dict[str, str]]) -> None:
        self._http = http.client.HTTPConnection(HOST, port, timeout=TIMEOUT_SECONDS)
        self._logins = logins
        self._last_used = 0.0

    def open(self) -> None:
        """Connects, unless the connection is still usable."""
        if self._http.sock is None or time.monotonic() - self._last_used > MAX_IDLE_SECONDS:
            self._http.close()
            self._http.connect()
            self._last_used = time.monotonic()

    def close(self) -> None:
        self._http.close()

    def send(self, call: Call) -> None:
        headers = {**(self._logins[call.user] if call.user else {}), **call.headers}
        body = call.body
        if body is not None and not isinstance(body, bytes):
            body = json.dumps(body).encode()
            headers["Content-Type"] = "application/json"
        self.open()
        self._http.request(call.method, call.target, body, headers)

    def receive(self, call: Call) -> Reply:
        """Of an event stream, reads only the first part, and then disconnects."""
        response = self._http.getresponse()
        if response.getheader("Content-Type", "").startswith("text/event-stream"):
            body = response.read1()
            self.close()
        else:
            body = response.read()
        self._last_used = time.monotonic()
        return Reply(call, response.status, body)

    def exchange(self, call: Call) -> Reply:
        try:
            self.send(call)
            return self.receive(call)
        except FAILURES:
            self.close()
            raise


class Client:
    """`logins` has the headers that authenticate each user."""

    def __init__(self, http_port: int, metrics_port: int, logins: dict[str, dict[str, str]]) -> None:
        self._port = http_port
        self._logins = logins
        self._main = self.new_connection()
        self._metrics = Connection(metrics_port, logins)
        self._pool = [self.new_connection() for _ in range(PARALLEL_CALLS)]

    def new_connection(self) -> Connection:
        return Connection(self._port, self._logins)

    def connection_for(self, call: Call) -> Connection:
        return self._metrics if call.path == "/metrics" else self._main

    def call(self, user: str | None, method: str, path: str, body: object = None) -> Reply:
        call = Call(user, method, path, body)
        return self.connection_for(call).exchange(call).expect()

    def call_all(self, calls: Iterable[Call]) -> list[Reply]:
        """Makes several calls at a time, so that writes share commits. Repeats those refused as overloaded."""
        waiting, replies = list(calls), []
        for start in range(0, len(waiting), PARALLEL_CALLS):
            batch = list(zip(self._pool, waiting[start : start + PARALLEL_CALLS]))
            for connection, call in batch:
                connection.send(call)
            for reply in [connection.receive(call) for connection, call in batch]:
                replies.append(self._repeat_while_overloaded(reply).expect())
        return replies

    def _repeat_while_overloaded(self, reply: Reply) -> Reply:
        for attempt in range(OVERLOAD_RETRIES):
            if reply.status != 503:
                break
            time.sleep(0.1 * attempt)
            reply = self._main.exchange(reply.call)
        return reply

    def close(self) -> None:
        for connection in (self._main, self._metrics, *self._pool):
            connection.close()
