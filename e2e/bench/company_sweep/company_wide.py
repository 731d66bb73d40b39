"""The jobs that concern the whole company or the node, and what one team notices of them."""

from __future__ import annotations

import time
from concurrent.futures import ThreadPoolExecutor
from dataclasses import dataclass
from threading import Event

from .client import Call, Json, SweepError
from .company import ADMIN, APPLICATION, DEV, FOUNDER, KEYS, OTHER_DIVISION, PROD, ROOT_ADMINS, TEAM, Company, change
from .credentials import canonical, principal
from .rows import WHOLE_COMPANY, WHOLE_HISTORY, Rows, Turn
from .writes import add_first_read, change_other_schema, change_own_value

ROOT_ROWS, NODE_ROWS, LARGE_SCHEMA_ROWS = Rows(), Rows(), Rows()

READ_ALL = "all services read again after a root change"
WRITE_MEANWHILE = "a team's longest write during a root publish of 30 keys"
READ_AFTER_START = "first read after a start"
AFTER_OTHER_SCHEMA = "a view after another team's schema change"

WRITE_PAUSE_SECONDS = 0.005
REENCRYPT_SECONDS = 600

add_first_read(LARGE_SCHEMA_ROWS, AFTER_OTHER_SCHEMA, f"/effective{PROD}", change_other_schema)


def root_change(company: Company, keys: int) -> Json:
    return change("/", {f"root.k{number}": company.fresh() for number in range(keys)})


def publish(turn: Turn, body: Json) -> None:
    request = turn.timed("POST", "/publish-requests", body, status=201).json()
    turn.timed_decision(request, "approve")


def govern_root(turn: Turn, part: str, value: Json) -> None:
    asked = turn.timed("PUT", f"/namespaces/:{part}", {part: value}, status=None)
    if asked.status == 202:
        turn.timed_decision(turn.opened_by(asked), "approve")


@ROOT_ROWS.job(READ_ALL, "Effective", (None,), WHOLE_COMPANY)
def read_all_services(turn: Turn) -> None:
    company = turn.company
    company.publish([root_change(company, 1)])
    company.node.wait_until_idle()
    # `dev`, because a rollout holds the change back from some `prod`.
    calls = [Call(company.application_of(service), "GET", f"/effective{service}/dev") for service in company.services]
    with turn.clock():
        for call in calls:
            company.client.connection_for(call).exchange(call).expect(200)
    turn.timed_calls += calls


@dataclass
class Write:
    start: float
    end: float
    node_cpu_ms: float

    @property
    def wait_ms(self) -> float:
        """On a busy machine the node also waits for a core, so at most its CPU time counts."""
        return min((self.end - self.start) * 1000, self.node_cpu_ms)


def keep_writing(company: Company, is_done: Event) -> list[Write]:
    connection, writes = company.client.new_connection(), []
    try:
        while not is_done.wait(WRITE_PAUSE_SECONDS):
            start, cpu_ms = time.monotonic(), company.node.cpu_ms()
            connection.exchange(Call(FOUNDER, "PUT", f"/config{DEV}/env.k25", company.fresh())).expect(200)
            writes.append(Write(start, time.monotonic(), company.node.cpu_ms() - cpu_ms))
    finally:
        connection.close()
    return writes


@ROOT_ROWS.job(WRITE_MEANWHILE, users=(ADMIN,))
def write_during_root_publish(turn: Turn) -> None:
    """The figure is a wait, not the CPU time of a job."""
    is_done = Event()
    with ThreadPoolExecutor(1) as threads:
        writer = threads.submit(keep_writing, turn.company, is_done)
        try:
            time.sleep(10 * WRITE_PAUSE_SECONDS)
            start = time.monotonic()
            publish(turn, root_change(turn.company, KEYS))
            end = time.monotonic()
        finally:
            is_done.set()
    waits = [write.wait_ms for write in writer.result() if write.start < end and write.end > start]
    if not waits:
        raise SweepError("no write overlapped the publish")
    turn.ms = max(waits)


@ROOT_ROWS.job("publish one key in a division", users=(ADMIN,))
def publish_in_division(turn: Turn) -> None:
    publish(turn, change(OTHER_DIVISION, {"division.k0": turn.company.fresh()}))


@LARGE_SCHEMA_ROWS.job("publish one key at the root", users=(ADMIN,), grows=WHOLE_COMPANY)
@ROOT_ROWS.job("publish one key at the root", users=(ADMIN,), grows=WHOLE_COMPANY)
def publish_one_root_key(turn: Turn) -> None:
    publish(turn, root_change(turn.company, 1))


@ROOT_ROWS.job("publish 30 keys at the root", users=(ADMIN,), grows=WHOLE_COMPANY)
def publish_all_root_keys(turn: Turn) -> None:
    publish(turn, root_change(turn.company, KEYS))


@ROOT_ROWS.job("change the root's roles", "WriteNamespace", (ADMIN,), WHOLE_COMPANY)
def change_root_roles(turn: Turn) -> None:
    admins = [principal(user) for user in ROOT_ADMINS]
    govern_root(turn, "roles", {"admin": admins, "viewer": [principal(turn.company.fresh("auditor"))]})


@ROOT_ROWS.job("change the root's schema", "WriteNamespace", (ADMIN,), WHOLE_COMPANY)
def change_root_schema(turn: Turn) -> None:
    schema = {"properties": {"root.k0": {"maxLength": 100 + int(turn.company.fresh(""))}}}
    govern_root(turn, "schema", {"inline": canonical(schema)})


@NODE_ROWS.job("start until ready", users=(None,), grows=WHOLE_COMPANY)
def start(turn: Turn) -> None:
    restart(turn.company)
    turn.ms = turn.company.node.cpu_ms()


@LARGE_SCHEMA_ROWS.job(READ_AFTER_START, "Effective", (APPLICATION,))
@NODE_ROWS.job(READ_AFTER_START, "Effective", (APPLICATION,))
def read_after_start(turn: Turn) -> None:
    restart(turn.company)
    turn.timed("GET", f"/effective{PROD}")


def restart(company: Company) -> None:
    company.node.stop()
    company.node.start()
    company.node.wait_until_ready()


@NODE_ROWS.job("take a snapshot", "TakeSnapshot", (ADMIN,), WHOLE_COMPANY)
def take_snapshot(turn: Turn) -> None:
    change_own_value(turn.company)
    turn.timed("POST", "/admin/snapshot")


@NODE_ROWS.job("take a backup", "TakeBackup", (ADMIN,), WHOLE_COMPANY)
def take_backup(turn: Turn) -> None:
    change_own_value(turn.company)
    turn.timed("POST", "/admin/backup")


@NODE_ROWS.job("re-encrypt the team's secrets to the end", "Reencrypt", (ADMIN,), WHOLE_HISTORY)
def reencrypt(turn: Turn) -> None:
    """Includes the scrapes that wait for the end."""
    turn.timed("POST", "/admin/encryption-keys:reencrypt", {"namespace": TEAM})
    deadline = time.monotonic() + REENCRYPT_SECONDS
    with turn.clock():
        while time.monotonic() < deadline:
            time.sleep(0.5)
            if b"\nconfman_sweeps_pending 0" in turn.untimed("GET", "/metrics").body:
                return
    raise SweepError(f"the re-encryption has not ended after {REENCRYPT_SECONDS} s")
