"""Fills a node with a company.

A division has seven teams, a team has the services `api` and `web`, and a service has `prod` and `dev`: 50 namespaces.
Each namespace has 30 keys, and there are about ten finished requests for each. Each service binds a schema of its own,
with one secret key. Each team has two API keys, a stored schema, a rollout, an open request and a temporary value.
Each division has a webhook. `TEAM`, whose jobs are measured, is the same at every size.
"""

from __future__ import annotations

import itertools
import math
from collections.abc import Iterable
from dataclasses import dataclass

from .client import HOST, Call, Json, Reply, SweepError
from .credentials import REALM, canonical, principal
from .node import Node

TEAMS_PER_DIVISION = 7
NAMESPACES_PER_DIVISION = 50
KEYS = 30
# The key prefix of each depth, from the root down.
LEVELS = ("root", "division", "team", "service", "env")
TEMPORARY_HOURS = 24

# Other divisions sort before and after this one, so that no scan finds it early by luck.
TEAM = "/m/t0"
SERVICE = f"{TEAM}/web"
PROD = f"{SERVICE}/prod"
DEV = f"{SERVICE}/dev"
ROLLED_OUT = f"{TEAM}/api/prod"
OTHER_DIVISION = "/a1"
OTHER_SERVICE = f"{OTHER_DIVISION}/t0/web"
OTHER_DEV = f"{OTHER_SERVICE}/dev"

MEMBER, SECOND_MEMBER = "member", "second-member"
ADMIN, SECOND_ADMIN = "root-admin", "second-root-admin"
# Builds the company, and acts for the other teams.
FOUNDER = "founder"
ROOT_ADMINS = [ADMIN, SECOND_ADMIN, FOUNDER]
# An API key of `TEAM`.
APPLICATION = "application"

ROLLOUT = {"stages": [{"name": "canary", "readers": ["key:canary"], "soak": "10m", "isManual": True}], "bake": "10m"}


@dataclass(frozen=True)
class Kind:
    name: str
    # Of each service's schema.
    schema_keys: int
    # Further finished requests in each `prod` and `dev`.
    edits: int


ORDINARY = Kind("ordinary", schema_keys=30, edits=16)
# Its rows do not depend on the history, so it has none.
LARGE_SCHEMAS = Kind("large-schemas", schema_keys=330, edits=0)


def change(namespace: str, values: Json, **terms: object) -> Json:
    """The body of a publish request."""
    changes = [{"key": key, "value": value} for key, value in values.items()]
    return {"namespace": namespace, "changes": changes, "reason": "routine change", **terms}


def request_id(reply: Reply) -> str:
    """Of the request that a call has opened."""
    body = reply.json()
    return body.get("requestId") or body["id"]


def expect_decided(reply: Reply) -> Reply:
    """A review that is not enough also gets 200, but costs less than one that decides."""
    if reply.json()["state"] == "PendingReview":
        raise SweepError(f"the request is still in review after {reply.call.path}")
    return reply


def _group(path: str) -> str:
    return path[1:].replace("/", "-")


def _team_of(path: str) -> str:
    return "/".join(path.split("/")[:3])


class Company:
    def __init__(self, node: Node, kind: Kind, size: int) -> None:
        self.node = node
        self.client = node.client
        self.kind = kind
        self.size = size
        team_count = max(2, round(size * TEAMS_PER_DIVISION / NAMESPACES_PER_DIVISION))
        division_count = max(2, math.ceil(team_count / TEAMS_PER_DIVISION))
        self.divisions = ["/m"] + [f"/{'xa'[number % 2]}{number}" for number in range(1, division_count)]
        places = itertools.product(range(TEAMS_PER_DIVISION), self.divisions)
        self.teams = [f"{division}/t{number}" for number, division in places][:team_count]
        self.services = [f"{team}/{name}" for team in self.teams for name in ("api", "web")]
        self.leaves = [f"{service}/{name}" for service in self.services for name in ("prod", "dev")]
        # The ids of three requests of `TEAM`: `open`, `published` and `standby`.
        self.requests: dict[str, str] = {}
        # The secret of each team's first API key.
        self.api_keys: dict[str, str] = {}
        self._serial = itertools.count(1)

    def fresh(self, prefix: str = "edit ") -> str:
        """A text that differs from all earlier ones, so that no write is skipped as unchanged."""
        return f"{prefix}{next(self._serial)}"

    def schema(self, title: str) -> Json:
        """About 85 bytes of JSON for each key."""
        keys = {
            f"env.k{number}": {
                "type": "string",
                "maxLength": 200 + number,
                "description": f"Setting {number} of {title}",
            }
            for number in range(self.kind.schema_keys)
        }
        keys["env.k0"]["pattern"] = "^[a-z0-9 /.-]*$"
        keys["db.password"] = {"type": "string", "x-confman-encrypted": True}
        return {"title": title, "type": "object", "properties": keys}

    def new_binding(self) -> Json:
        return {"schema": {"inline": canonical(self.schema(self.fresh("version ")))}}

    def settings(self, path: str) -> Json:
        level = LEVELS[path.count("/")]
        admins = {"admin": [f"group:{REALM}/{_group(path)}"]}
        governance: Json = {}
        if level == "division":
            governance = {"roles": admins}
        elif level == "team":
            publishers = [principal(f"{_group(path)}-{number}") for number in range(3)]
            governance = {"roles": {**admins, "publisher": publishers, "viewer": [f"key:{path[1:]}/app0"]}}
        elif level == "service":
            governance = {"schema": {"inline": canonical(self.schema(path))}}
        elif path.endswith("/prod"):
            governance = {"workflow": {"requireApproval": True, "minApprovers": 1}}
        return {"governance": governance}

    def log_in(self) -> None:
        """The application of each other team is a user with the team's path as its name."""
        for user in ROOT_ADMINS:
            self.node.logins[user] = self.node.credentials.login(user, [])
        for user in (MEMBER, SECOND_MEMBER):
            self.node.logins[user] = self.node.credentials.login(user, [_group(TEAM), "staff"])
        for team, secret in self.api_keys.items():
            self.node.logins[APPLICATION if team == TEAM else team] = {"X-API-Key": secret}

    def application_of(self, path: str) -> str:
        return APPLICATION if _team_of(path) == TEAM else _team_of(path)

    def submit(self, changes: Iterable[Json], author: str = FOUNDER) -> list[Reply]:
        return self.client.call_all(Call(author, "POST", "/publish-requests", body) for body in changes)

    def approve(self, replies: list[Reply], reviewer: str = SECOND_ADMIN) -> list[Reply]:
        """Approves the requests that these calls have opened, if any."""
        requests = [reply.json() for reply in replies if reply.call.path == "/publish-requests"]
        pending = [request_id(reply) for reply in replies if reply.status == 202]
        lookups = self.client.call_all(Call(reviewer, "GET", f"/publish-requests/{id}") for id in pending)
        requests += [reply.json() for reply in lookups]
        approvals = self.client.call_all(
            Call(reviewer, "POST", f"/publish-requests/{request['id']}/approve", {"digest": request["digest"]})
            for request in requests
        )
        return [expect_decided(reply) for reply in approvals]

    def apply(self, calls: Iterable[tuple[str, str, object]]) -> None:
        """Makes each call of a method, path and body as the founder, and approves it if it needs that."""
        self.approve(self.client.call_all(Call(FOUNDER, *call) for call in calls))

    def publish(self, changes: Iterable[Json]) -> None:
        self.approve(self.submit(changes))

    def build(self) -> None:
        self.log_in()
        self._create_tree()
        self._write_history()
        self._equip_teams()
        self._give_the_team_a_past()
        self._leave_work_unfinished()
        self._add_webhooks()

    def start_applications(self) -> None:
        """Each `prod` and `dev` gets a reader."""
        self.client.call_all(Call(self.application_of(leaf), "GET", f"/config{leaf}/env.k1") for leaf in self.leaves)

    def add_temporary_values_elsewhere(self, per_team: int) -> None:
        others = [team for team in self.teams if team != TEAM]
        for number in range(per_team):
            self._publish_temporary_value(others, f"env.k{13 + number}")

    def _create_tree(self) -> None:
        # Each level gets its keys before it has children, which would all be validated.
        for level, paths in zip(LEVELS, (["/"], self.divisions, self.teams, self.services, self.leaves)):
            if level != "root":
                self.apply(("POST", "/namespaces", {"path": path, "settings": self.settings(path)}) for path in paths)
            self.publish(change(path, {f"{level}.k{n}": f"value {n} of {path}" for n in range(KEYS)}) for path in paths)

    def _write_history(self) -> None:
        for edit in range(self.kind.edits):
            self.publish(change(leaf, {f"env.k{edit % 4}": f"change {edit} of {leaf}"}) for leaf in self.leaves)

    def _equip_teams(self) -> None:
        for version in range(3):
            self.apply(("PUT", f"/schemas{team}/shared", self.schema(f"{team} {version}")) for team in self.teams)
        issued = self.client.call_all(Call(FOUNDER, "POST", "/keys", api_key(team, "app0")) for team in self.teams)
        self.apply(("POST", "/keys", api_key(team, "app1")) for team in self.teams)
        self.api_keys = {team: reply.json()["key"] for team, reply in zip(self.teams, issued)}
        rolled_out = [f"{team}/api/prod" for team in self.teams]
        self.apply(("PUT", f"/namespaces{path}", {**self.settings(path), "rollout": ROLLOUT}) for path in rolled_out)

    def _give_the_team_a_past(self) -> None:
        def publish(body: Json) -> str:
            return request_id(self.approve(self.submit([body], MEMBER), SECOND_MEMBER)[0])

        self.requests["published"] = publish(change(PROD, {"env.k9": "pasted by mistake"}))
        publish(change(PROD, {"env.k9": "corrected"}))
        self.requests["standby"] = publish(change(PROD, {"env.k10": "off"}, standby="off"))
        publish(change(ROLLED_OUT, {"env.k9": "in its canary"}))
        self.client.call(MEMBER, "POST", f"/rollouts{ROLLED_OUT}", {"action": "promote"})

    def _leave_work_unfinished(self) -> None:
        self._publish_temporary_value(self.teams, "env.k11")
        opened = self.submit(change(f"{team}/web/prod", {"env.k12": "in review"}) for team in self.teams)
        self.requests["open"] = request_id(opened[self.teams.index(TEAM)])

    def _publish_temporary_value(self, teams: list[str], key: str) -> None:
        lifetime = f"{TEMPORARY_HOURS}h"
        self.publish(change(f"{team}/web/dev", {key: "for a while"}, expiresAfter=lifetime) for team in teams)

    def _add_webhooks(self) -> None:
        # The node has no such secret, so it sends nothing.
        url = f"http://{HOST}:{self.node.ports['metrics']}/hook"
        body = {"webhooks": [{"name": "chat", "url": url, "secret": "absent", "recursive": True}]}
        last_teams = {team.rsplit("/", 1)[0]: team for team in self.teams if team != TEAM}
        self.apply(("PUT", f"/namespaces{team}:webhooks", body) for team in last_teams.values())


def api_key(team: str, name: str) -> Json:
    return {"name": f"{team[1:]}/{name}", "environment": "prod", "scope": {"namespace": team, "readOnly": True}}
