"""The jobs that change something of one team, and the reads after them. Each can be repeated any number of times."""

from __future__ import annotations

import hashlib
from collections.abc import Callable

from .client import Call, Json
from .company import (
    ADMIN,
    APPLICATION,
    DEV,
    FOUNDER,
    MEMBER,
    OTHER_DEV,
    OTHER_SERVICE,
    PROD,
    ROLLED_OUT,
    SERVICE,
    TEAM,
    Company,
    api_key,
)
from .credentials import canonical, principal, timestamp
from .rows import WHOLE_HISTORY, Rows, Turn

ROWS = Rows()

ERASURE = {"namespace": TEAM, "targets": [{"kind": "version", "namespace": PROD, "key": "env.k9", "version": 2}]}
PROMOTION = {"namespace": DEV, "keys": ["env.k1"]}
DRAFT = f"/drafts{PROD}/env.k23"
BRIEF_KEY = f"/config{DEV}/brief"
BRIEF_SCHEMA = f"/schemas{TEAM}/brief"


# Values and drafts


@ROWS.job("write a key", "WriteConfig")
def write_key(turn: Turn) -> None:
    turn.timed("PUT", f"/config{DEV}/env.k21", turn.company.fresh())


@ROWS.job("add a key", "WriteConfig")
def add_key(turn: Turn) -> None:
    turn.timed("PUT", BRIEF_KEY, 1)
    turn.untimed("DELETE", BRIEF_KEY)


@ROWS.job("delete a key", "DeleteConfig")
def delete_key(turn: Turn) -> None:
    turn.untimed("PUT", BRIEF_KEY, 1)
    turn.timed("DELETE", BRIEF_KEY)


@ROWS.job("describe a key", "DescribeConfig")
def describe_key(turn: Turn) -> None:
    turn.timed("PATCH", f"/config{DEV}/env.k22:meta", {"description": turn.company.fresh()})


@ROWS.job("write a draft", "WriteDraft")
def write_draft(turn: Turn) -> None:
    turn.timed("PUT", DRAFT, "draft")
    turn.untimed("DELETE", DRAFT)


@ROWS.job("delete a draft", "DeleteDraft")
def delete_draft(turn: Turn) -> None:
    turn.untimed("PUT", DRAFT, "draft")
    turn.timed("DELETE", DRAFT, status=204)


@ROWS.job("merge an edit", "Merge")
def merge(turn: Turn) -> None:
    turn.timed("POST", "/merge", {"namespace": PROD, "key": "env.k5", "baseVersion": 1, "value": "mine"})


@ROWS.job("parse a file", "Parse")
def parse(turn: Turn) -> None:
    path, headers = f"/parse?fileName=app.yaml&namespace={PROD}", {"Content-Type": "application/octet-stream"}
    turn.timed_call(Call(turn.user, "POST", path, b"pool:\n  size: 8\nregion: eu\n", headers))


@ROWS.job("read the source of a promotion", "PromotionSource")
def read_promotion_source(turn: Turn) -> None:
    turn.timed("POST", "/promotion/source", PROMOTION)


@ROWS.job("plan a promotion", "PromotionPlan")
def plan_promotion(turn: Turn) -> None:
    edits = turn.untimed("POST", "/promotion/source", PROMOTION).json()["edits"]
    turn.timed("POST", "/promotion/plan", {"namespace": PROD, "edits": edits})


@ROWS.job("check a deploy", "AdmitDeploy", (None,))
def check_deploy(turn: Turn) -> None:
    files = {"app.txt": {"before": None, "content": {"text": "new"}}}
    deploy = {"namespace": PROD, "configMap": "web", "id": "00000000abcd", "user": None, "files": files}
    deploy["isApplied"] = False
    ask_as_admission(turn, "/admission/deploys", deploy)


@ROWS.job("check keys for secrets", "AdmitSecrets", (None,))
def check_secrets(turn: Turn) -> None:
    ask_as_admission(turn, "/admission/secrets", {"namespace": PROD, "keys": ["password"]})


def ask_as_admission(turn: Turn, path: str, question: dict) -> None:
    node = turn.company.node
    digest = hashlib.sha256(canonical(question).encode()).hexdigest()
    statement = {"clusterId": node.cluster_id, "deployDigest": f"sha256:{digest}", "time": timestamp()}
    stamp = node.credentials.stamp("confman.io/deploy-check/v1", statement)
    turn.timed_call(Call(None, "POST", path, question, {"Confman-Deploy-Stamp": stamp}))


# Publish requests


@ROWS.job("submit a request", "OpenPublishRequest")
def submit(turn: Turn) -> None:
    turn.withdraw(turn.timed("POST", "/publish-requests", turn.edit(), status=201))


@ROWS.job("submit a request as a dry run", "OpenPublishRequest")
def submit_dry_run(turn: Turn) -> None:
    turn.timed("POST", "/publish-requests?dryRun=true", turn.edit())


def add_decision(action: str) -> None:
    @ROWS.job(f"{action} a request", "DecidePublishRequest")
    def decide(turn: Turn) -> None:
        turn.timed_decision(turn.open_request(), action)


add_decision("approve")
add_decision("reject")
add_decision("withdraw")


@ROWS.job("undo a request", "DecidePublishRequest")
def undo(turn: Turn) -> None:
    request = turn.open_request(undoWindow="1h")
    turn.decide(request, "approve")
    turn.timed_decision(request, "undo")


@ROWS.job("submit and approve an expiring value", "DecidePublishRequest")
def publish_temporary_value(turn: Turn) -> None:
    request = turn.timed("POST", "/publish-requests", turn.edit(expiresAfter="1h"), status=201).json()
    turn.timed_decision(request, "approve")
    turn.decide(request, "undo")


@ROWS.job("comment on a request", "AddComment")
def comment(turn: Turn) -> None:
    request = turn.open_request()
    turn.timed("POST", f"/publish-requests/{request['id']}/comments", {"comment": "Is this urgent?"}, status=201)
    turn.decide(request, "withdraw")


@ROWS.job("dismiss an approval", "DismissApproval")
def dismiss(turn: Turn) -> None:
    request = turn.open_request(publishAt=timestamp(3600))
    turn.decide(request, "approve")
    path = f"/publish-requests/{request['id']}/dismiss"
    turn.timed_call(Call(turn.reviewer, "POST", path, {"approver": principal(turn.reviewer)}))
    turn.decide(request, "withdraw")


@ROWS.job("activate and end a standby change", "ActivateStandby")
def activate(turn: Turn) -> None:
    path = f"/publish-requests/{turn.company.requests['standby']}/activate"
    turn.timed("POST", path, {})
    turn.timed("POST", path, {"end": True})


@ROWS.job("ask for a rollback", "RollBack")
def roll_back(turn: Turn) -> None:
    turn.withdraw(turn.timed("POST", f"/rollback{PROD}/env.k1", {"toVersion": 1}, status=202))


@ROWS.job("ask for a rollback through /admin", "AdminRollBack")
def roll_back_through_admin(turn: Turn) -> None:
    body = {"namespace": PROD, "key": "env.k1", "toVersion": 1}
    turn.withdraw(turn.timed("POST", "/admin/rollback", body, status=202))


@ROWS.job("abort and retry a rollout", "DecideRollout")
def abort_and_retry(turn: Turn) -> None:
    path = f"/rollouts{ROLLED_OUT}"
    turn.timed("POST", path, {"action": "abort"})
    turn.timed("POST", path, {"action": "retry"})
    if not turn.untimed("GET", path).json().get("attempt"):
        turn.untimed("POST", path, {"action": "promote"})


@ROWS.job("ask for an erasure", "Erase")
def erase(turn: Turn) -> None:
    turn.withdraw(turn.timed("POST", "/erasures", ERASURE, status=202))


@ROWS.job("ask for an erasure as a dry run", "Erase", grows=WHOLE_HISTORY)
def erase_dry_run(turn: Turn) -> None:
    turn.timed("POST", "/erasures?dryRun=true", ERASURE)


# Namespaces, schemas and credentials


def new_namespace(turn: Turn) -> Json:
    return {"path": turn.company.fresh(f"{DEV}/n"), "settings": {"governance": {}}}


@ROWS.job("create a namespace", "CreateNamespace")
def create_namespace(turn: Turn) -> None:
    namespace = new_namespace(turn)
    turn.timed("POST", "/namespaces", namespace, status=201)
    turn.company.apply([("DELETE", f"/namespaces{namespace['path']}", None)])


@ROWS.job("delete a namespace", "DeleteNamespace")
def delete_namespace(turn: Turn) -> None:
    namespace = new_namespace(turn)
    turn.untimed("POST", "/namespaces", namespace)
    asked = turn.timed("DELETE", f"/namespaces{namespace['path']}", status=202)
    turn.timed_decision(turn.opened_by(asked), "approve")


@ROWS.job("describe a namespace", "WriteNamespace")
def describe_namespace(turn: Turn) -> None:
    turn.timed("PUT", f"/namespaces{DEV}", {**turn.company.settings(DEV), "description": turn.company.fresh()})


@ROWS.job("change a namespace's roles", "WriteNamespace")
def change_roles(turn: Turn) -> None:
    roles = {"viewer": [principal(turn.company.fresh("guest"))]}
    asked = turn.timed("PUT", f"/namespaces{DEV}:roles", {"roles": roles}, status=202)
    turn.timed_decision(turn.opened_by(asked), "approve")


@ROWS.job("change a service's schema", "WriteNamespace")
def change_schema(turn: Turn) -> None:
    asked = turn.timed("PUT", f"/namespaces{SERVICE}:schema", turn.company.new_binding(), status=202)
    turn.timed_decision(turn.opened_by(asked), "approve")


@ROWS.job("change a service's schema as a dry run", "WriteNamespace")
def change_schema_dry_run(turn: Turn) -> None:
    turn.timed("PUT", f"/namespaces{SERVICE}:schema?dryRun=true", turn.company.new_binding())


@ROWS.job("store a schema", "WriteSchema")
def store_schema(turn: Turn) -> None:
    turn.timed("PUT", BRIEF_SCHEMA, turn.company.schema(turn.company.fresh()))
    turn.untimed("DELETE", BRIEF_SCHEMA)


@ROWS.job("delete a stored schema", "DeleteSchema")
def delete_schema(turn: Turn) -> None:
    turn.untimed("PUT", BRIEF_SCHEMA, turn.company.schema(turn.company.fresh()))
    turn.timed("DELETE", BRIEF_SCHEMA, status=204)


@ROWS.job("issue an API key", "IssueKey")
def issue_key(turn: Turn) -> None:
    issued = turn.timed("POST", "/keys", api_key(TEAM, turn.company.fresh("brief")), status=201)
    turn.untimed("DELETE", f"/keys/{issued.json()['name']}")


@ROWS.job("revoke an API key", "RevokeKey")
def revoke_key(turn: Turn) -> None:
    issued = turn.untimed("POST", "/keys", api_key(TEAM, turn.company.fresh("brief")))
    turn.timed("DELETE", f"/keys/{issued.json()['name']}", status=204)


@ROWS.job("ask to change the identity settings", "WriteIdentity", (ADMIN,))
def change_identity(turn: Turn) -> None:
    identity = turn.company.node.credentials.identity()
    identity["issuers"][0]["audiences"].append("another")
    turn.withdraw(turn.timed("PUT", "/admin/identity", identity, status=202))


@ROWS.job("ask to add a stamp key", "AddStampKey", (ADMIN,))
def add_stamp_key(turn: Turn) -> None:
    key = turn.company.node.credentials.new_stamp_key(turn.company.fresh("spare"))
    turn.withdraw(turn.timed("POST", "/admin/stamp-keys", key, status=202))


# The first read after a write


def change_own_value(company: Company) -> None:
    company.client.call(FOUNDER, "PUT", f"/config{DEV}/env.k21", company.fresh())


def change_other_value(company: Company) -> None:
    company.client.call(FOUNDER, "PUT", f"/config{OTHER_DEV}/env.k21", company.fresh())


def change_other_settings(company: Company) -> None:
    settings = {**company.settings(OTHER_DEV), "description": company.fresh()}
    company.apply([("PUT", f"/namespaces{OTHER_DEV}", settings)])


def change_other_schema(company: Company) -> None:
    company.apply([("PUT", f"/namespaces{OTHER_SERVICE}:schema", company.new_binding())])


def add_first_read(rows: Rows, name: str, path: str, write: Callable[[Company], None], user: str = APPLICATION) -> None:
    @rows.job(f"first read of {name}", users=(user,))
    def read_after_write(turn: Turn) -> None:
        turn.untimed("GET", path)
        write(turn.company)
        turn.timed("GET", path)


for what, path in {
    "a view": f"/effective{DEV}",
    "a Consul view": f"/v1/kv{DEV}/?recurse",
    "a Spring view": "/spring/m-t0/web/dev",
    "an Azure view": "/azure/m-t0-web/kv?api-version=1.0&label=dev",
}.items():
    add_first_read(ROWS, f"{what} after its own change", path, change_own_value)
add_first_read(ROWS, "permanent values after their change", f"/effective{DEV}?permanent=true", change_own_value, MEMBER)

for cause, write in {
    "value": change_other_value,
    "settings": change_other_settings,
    "schema": change_other_schema,
}.items():
    add_first_read(ROWS, f"a view after another team's {cause} change", f"/effective{PROD}", write)
    add_first_read(ROWS, f"a key after another team's {cause} change", f"/config{PROD}/env.k1", write)
