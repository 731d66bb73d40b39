"""Defines a row of the sweep: a job, who does it, and how much its cost may grow."""

from __future__ import annotations

import contextlib
import time
from collections.abc import Callable, Iterator
from dataclasses import dataclass

from .client import Call, Json, Reply
from .company import ADMIN, MEMBER, PROD, SECOND_ADMIN, SECOND_MEMBER, Company, change, expect_decided, request_id

# Linux books a thread's time when it stops running, which is shortly after the reply.
BOOKING_SECONDS = 0.002

# Why a job may grow with the company.
WHOLE_COMPANY = "covers the company"
WHOLE_HISTORY = "reads the whole history"


class Turn:
    """One repetition of a job in one company. Only what it does through `timed` or in `clock` counts."""

    def __init__(self, company: Company, user: str | None) -> None:
        self.company = company
        self.user = user
        self.reviewer = SECOND_MEMBER if user == MEMBER else SECOND_ADMIN
        self.ms = 0.0
        self.timed_calls: list[Call] = []

    @contextlib.contextmanager
    def clock(self) -> Iterator[None]:
        time.sleep(BOOKING_SECONDS)
        before = self.company.node.cpu_ms()
        yield
        time.sleep(BOOKING_SECONDS)
        self.ms += self.company.node.cpu_ms() - before

    def timed(self, method: str, path: str, body: object = None, status: int | None = 200) -> Reply:
        return self.timed_call(Call(self.user, method, path, body), status)

    def timed_call(self, call: Call, status: int | None = 200) -> Reply:
        connection = self.company.client.connection_for(call)
        connection.open()
        with self.clock():
            reply = connection.exchange(call)
        self.timed_calls.append(call)
        return reply.expect(status)

    def untimed(self, method: str, path: str, body: object = None) -> Reply:
        return self.company.client.call(self.user, method, path, body)

    def edit(self, **terms: object) -> Json:
        """A publish request for one key that needs a review."""
        return change(PROD, {"env.k20": self.company.fresh()}, **terms)

    def open_request(self, **terms: object) -> Json:
        return self.untimed("POST", "/publish-requests", self.edit(**terms)).json()

    def opened_by(self, reply: Reply) -> Json:
        return self.untimed("GET", f"/publish-requests/{request_id(reply)}").json()

    def timed_decision(self, request: Json, action: str) -> None:
        expect_decided(self.timed_call(self._decision(request, action)))

    def _decision(self, request: Json, action: str) -> Call:
        user = self.user if action == "withdraw" else self.reviewer
        body = {"digest": request["digest"], "comment": "seen"}
        return Call(user, "POST", f"/publish-requests/{request['id']}/{action}", body)

    def decide(self, request: Json, action: str) -> None:
        expect_decided(self.company.client.call_all([self._decision(request, action)])[0])

    def withdraw(self, reply: Reply) -> None:
        self.untimed("POST", f"/publish-requests/{request_id(reply)}/withdraw", {})


Job = Callable[[Turn], None]


@dataclass(frozen=True)
class Row:
    name: str
    job: Job
    user: str | None
    # The operationId that the job times, if the OpenAPI document has one for it.
    operation: str | None
    # Why the job may grow with the company. Without a reason, it must not.
    grows: str | None


class Rows(list[Row]):
    def job(
        self,
        name: str,
        operation: str | None = None,
        users: tuple[str | None, ...] = (MEMBER, ADMIN),
        grows: str | None = None,
    ) -> Callable[[Job], Job]:
        """A decorator that adds a row for each user."""

        def add(job: Job) -> Job:
            self.extend(Row(f"{name} ({user})" if user else name, job, user, operation, grows) for user in users)
            return job

        return add

    def get(
        self,
        path: str,
        operation: str | None,
        users: tuple[str | None, ...] = (MEMBER, ADMIN),
        grows: str | None = None,
    ) -> None:
        """Adds rows that read `path`, in which OPEN, PUBLISHED and STANDBY stand for the ids of the team's requests."""

        @self.job(f"GET {path}", operation, users, grows)
        def read(turn: Turn) -> None:
            target = path
            for name, id in turn.company.requests.items():
                target = target.replace(name.upper(), id)
            turn.timed("GET", target)
