"""The jobs that only read."""

from __future__ import annotations

import time

from .client import Call, SweepError
from .company import ADMIN, APPLICATION, MEMBER, PROD, ROLLED_OUT, SERVICE, TEAM
from .rows import WHOLE_COMPANY, WHOLE_HISTORY, Rows, Turn

ROWS = Rows()

OF_THE_TEAM = {
    "Activity": [f"/activity{TEAM}", f"/activity{TEAM}?key=env.k9"],
    "AdminAudit": [f"/admin/audit{TEAM}"],
    "Audit": [f"/audit{TEAM}", f"/audit{TEAM}?key=env.k9&values=true"],
    "Effective": [
        f"/effective{PROD}",
        f"/effective{PROD}?permanent=true",
        f"/effective{PROD}?failures=true&secrets=masked",
        f"/effective{PROD}?request=OPEN",
    ],
    "History": [f"/history{PROD}/env.k1"],
    "ListComments": ["/publish-requests/OPEN/comments"],
    "ListPublishRequests": [
        f"/publish-requests?namespace={TEAM}{more}" for more in ("", "&state=open", "&state=active", "&q=env.k9")
    ],
    "ListRevisions": ["/publish-requests/OPEN/revisions"],
    "OpenApi": ["/openapi.json"],
    "ReadConfig": [
        f"/config{PROD}",
        f"/config{PROD}/env.k1",
        f"/config{PROD}/env.k1:meta",
        f"/config{TEAM}?recursive=true&limit=1000",
    ],
    "ReadDraft": [f"/drafts{PROD}"],
    "ReadNamespace": [f"/namespaces{path}" for path in (TEAM, SERVICE, PROD, f"{TEAM}:roles", f"{TEAM}:webhooks")],
    "ReadPublishRequest": [f"/publish-requests/{name}" for name in ("OPEN", "PUBLISHED", "STANDBY")],
    "ReadSchema": [f"/schemas{TEAM}/shared"],
    "Readers": [f"/readers{PROD}", f"/readers{TEAM}?descendants=true"],
    "Rollout": [f"/rollouts{ROLLED_OUT}"],
    "Search": [f"/search{TEAM}?q=corrected"],
    "Watch": [f"/watch{TEAM}?recursive=true"],
}
# These show what the caller may see: one team to a member, and the company to a root admin.
OF_THE_CALLER = {
    "ActivityRoot": ["/activity"],
    "ListKeys": ["/keys"],
    "ListNamespaces": ["/namespaces"],
    "ListPublishRequests": [
        f"/publish-requests{query}"
        for query in ("", "?state=open", "?state=active", "?waiting-for=me", "?waiting-for=author")
    ],
    "ListSchemas": ["/schemas"],
    "Now": ["/now"],
    "SearchRoot": ["/search?q=corrected"],
    "Whoami": ["/whoami"],
}
# One page, or something of the root alone.
OF_THE_ROOT = {
    "AdminAuditRoot": ["/admin/audit"],
    "AuditRoot": ["/audit"],
    "ClusterStatus": ["/admin/status"],
    "DraftsRoot": ["/drafts"],
    "EffectiveRoot": ["/effective"],
    "ListBackups": ["/admin/backups"],
    "ListRoot": ["/config"],
    "ReadIdentity": ["/admin/identity"],
    "ReadStampKeys": ["/admin/stamp-keys"],
    "WatchRoot": ["/watch?recursive=true"],
}
OF_AN_APPLICATION = {
    "Effective": [f"/effective{PROD}", f"/effective{ROLLED_OUT}"],
    "ReadConfig": [f"/config{PROD}/env.k1"],
    "Spring": ["/spring/m-t0/web/prod"],
    "SpringFile": ["/spring/m-t0/web-prod.yml"],
    "SpringLabelled": ["/spring/m-t0/web/prod/main"],
    # The OpenAPI document leaves out Consul's and Azure's protocols.
    None: [f"/v1/kv{PROD}/?recurse", *(f"/azure/m-t0-web/kv?api-version=1.0&label={label}" for label in ("prod", "*"))],
}

for table, users, grows in (
    (OF_THE_TEAM, (MEMBER, ADMIN), None),
    (OF_THE_CALLER, (MEMBER,), None),
    (OF_THE_CALLER, (ADMIN,), WHOLE_COMPANY),
    (OF_THE_ROOT, (ADMIN,), None),
    (OF_AN_APPLICATION, (APPLICATION,), None),
):
    for operation, paths in table.items():
        for path in paths:
            ROWS.get(path, operation, users, grows)

ROWS.get("/health", "Health", (None,))
ROWS.get("/health/ready?level=linearizable", "Ready", (None,))
ROWS.get("/metrics", None, (None,), WHOLE_COMPANY)
# The nodes collect the readers of the whole subtree, also to list only those of its root.
ROWS.get("/readers", "ReadersRoot", (ADMIN,), WHOLE_COMPANY)
ROWS.get("/readers?descendants=true", "ReadersRoot", (ADMIN,), WHOLE_COMPANY)
ROWS.get("/namespaces/:settings", "ReadNamespace", (ADMIN,), WHOLE_COMPANY)
ROWS.get("/audit:verify", "VerifyAudit", (ADMIN,), WHOLE_HISTORY)
ROWS.get("/admin/encryption-keys", "EncryptionKeys", (ADMIN,), WHOLE_HISTORY)
ROWS.get(f"/admin/encryption-keys?namespace={TEAM}", "EncryptionKeys", (MEMBER,), WHOLE_HISTORY)


@ROWS.job("page through 50 of the team's requests without naming it", "ListPublishRequests", (MEMBER,))
def page_through_requests(turn: Turn) -> None:
    found, cursor = 0, ""
    while True:
        page = turn.timed("GET", f"/publish-requests?limit=50{cursor}").json()
        found += len(page["items"])
        if found >= 50:
            return
        if not page["pagination"]["hasMore"]:
            raise SweepError(f"the list ends after {found} requests")
        cursor = f"&cursor={page['pagination']['nextCursor']}"


@ROWS.job("export the team's audit log", "Audit", grows=WHOLE_HISTORY)
def export_audit_log(turn: Turn) -> None:
    turn.timed_call(Call(turn.user, "GET", f"/audit{TEAM}", headers={"Accept": "application/x-ndjson"}))


@ROWS.job("search for a text to erase", "SearchErasable", grows=WHOLE_HISTORY)
def search_erasable(turn: Turn) -> None:
    turn.timed("POST", "/erasures:search", {"namespace": TEAM, "text": "pasted by mistake"})


@ROWS.job("stay idle for half a second", users=(None,), grows=WHOLE_COMPANY)
def stay_idle(turn: Turn) -> None:
    with turn.clock():
        time.sleep(0.5)
