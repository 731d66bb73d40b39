"""The commands that are measured, and what each needs first."""

import enum
import json
from collections.abc import Callable
from dataclasses import dataclass, field
from datetime import UTC, datetime
from functools import partial

from company_sweep.client import Json

from .company import KEY_COUNTS, SETTINGS, Company, service
from .objects import config_set, namespace, request, settings

# What a row's set-up gives to its command line.
type Fields = dict[str, str]


class Kind(enum.Enum):
    """Its value is the target, in round trips."""

    READ = 8
    CHANGE = 12
    # Covers many namespaces, so its bytes may grow with the company.
    WIDE = 20


@dataclass(frozen=True)
class Row:
    name: str
    kind: Kind
    line: str
    prepare: Callable[[Company], Fields] = lambda _: {}
    user: str = "ada"
    # A command that bob runs first, and that is not measured.
    after: str | None = None
    exit_codes: tuple[int, ...] = (0,)
    # An endless command is ended once it has printed this.
    until: str | None = None
    is_completion: bool = False
    variables: dict[str, str] = field(default_factory=dict)


def _fields(pending: Json) -> Fields:
    name, digest = pending["metadata"]["name"], pending["status"]["digest"]
    return {"request": name, "confirmed": f"{name} --yes --digest {digest}"}


def _namespace(company: Company, **spec: object) -> Fields:
    name = company.new_name("team")
    company.objects.declare(namespace(name, f"/co/{name}", **spec))
    return {"namespace": name}


def _pending(company: Company, keys: int = 1, options: Json | None = None, **spec: object) -> tuple[Fields, Json]:
    """In a namespace of its own, so that no row depends on another."""
    fields = _namespace(company, **spec)
    name = fields["namespace"]
    pending = company.objects.submit(request(name, name, settings(keys, "first"), **(options or {"undoWindow": "1h"})))
    return fields | _fields(pending), pending


def _submitted(company: Company, keys: int = 1, **spec: Json) -> Fields:
    return _pending(company, keys, **spec)[0]


def _approved(company: Company, keys: int = 1, state: str = "Published", **more: Json) -> Fields:
    fields, pending = _pending(company, keys, **more)
    company.objects.decide(pending)
    company.objects.wait_for_state(pending, state)
    return fields


def _changed_twice(company: Company) -> Fields:
    fields = _approved(company)
    between = datetime.now(UTC).isoformat(timespec="milliseconds").replace("+00:00", "Z")
    company.objects.publish(request(company.new_name("second"), fields["namespace"], settings(1, "second")))
    return fields | {"before": between}


def _rolling_out(company: Company) -> Fields:
    name = company.new_name("team")
    company.start_rollout(name)
    return {"namespace": name}


def _values_file(company: Company, keys: int) -> Fields:
    (company.scratch / "values.json").write_text(json.dumps(settings(keys, "imported")))
    return _approved(company, keys)


def _manifest_files(company: Company) -> Fields:
    """A commit that changes a quarter of the company."""
    (company.scratch / "commit").mkdir(exist_ok=True)
    for environment, number in company.services[: company.size // 4]:
        name, path = service(environment, number)
        documents = [namespace(name, path), config_set(name, settings(SETTINGS, environment) | {"setting-1": "new"})]
        (company.scratch / f"commit/{name}.yaml").write_text("".join(f"---\n{json.dumps(one)}\n" for one in documents))
    return {}


READ, CHANGE, WIDE = Kind
EDITOR = {"KUBE_EDITOR": "sed -i s/first-1$/edited/"}

# Reads come first, and so see the same company whichever rows run.
READS = [
    Row("get KEY", READ, "get prod-1/setting-1"),
    Row("history", READ, "history prod-1/setting-1"),
    Row("diff KEY", READ, "diff prod-1/setting-1"),
    Row("diff REQUEST", READ, "diff open-staging-0"),
    Row("review REQUEST", READ, "review open-staging-0", user="bob"),
    Row("explain", READ, "explain open-staging-0"),
    Row("audit", READ, "audit prod-1"),
    Row("readers", READ, "readers prod-1"),
    Row("rollout status", READ, "rollout status zone"),
    Row("whoami", READ, "whoami"),
    Row("keys list", READ, "keys list"),
    Row("encryption-keys", READ, "encryption-keys"),
    Row("render", READ, "render prod-1/limit 5"),
    Row("watch", READ, "watch prod-1", until="atching"),
    Row("ui", READ, "ui --no-browser", until="http://"),
    Row("completion of keys", READ, "get prod-1/", is_completion=True),
    *(Row(f"get ({keys} keys)", READ, f"get keys-{keys}") for keys in KEY_COUNTS),
    *(Row(f"export ({keys} keys)", READ, f"export keys-{keys}") for keys in KEY_COUNTS),
    *(Row(f"compare ({keys} keys)", READ, f"compare keys-{keys} copy-{keys}") for keys in KEY_COUNTS),
    Row("status", WIDE, "status"),
    Row("status -o json", WIDE, "status -o json"),
    Row("activity", WIDE, "activity"),
    Row("search", WIDE, "search prod-3"),
    Row("tree", WIDE, "tree co"),
    Row("compare -R", WIDE, "compare staging prod -R"),
    Row("diff -f", WIDE, "diff -f commit", _manifest_files),
    Row("review", WIDE, "review", user="bob"),
    Row("audit --verify", WIDE, "audit --verify"),
    # It misses the operator's Deployment.
    Row("doctor", WIDE, "doctor", user="platform", exit_codes=(0, 1)),
    Row("recover (preview)", WIDE, "recover", user="platform"),
    Row("onboard (preview)", WIDE, "onboard /co/shop -n default", user="platform"),
    Row("offboard (preview)", WIDE, "offboard /co/prod/s1 --name prod-1", user="platform"),
    Row("completion of requests", WIDE, "approve ''", user="bob", is_completion=True),
]


def _changes_of(keys: int) -> list[Row]:
    submitted, published = partial(_submitted, keys=keys), partial(_approved, keys=keys)
    values = partial(_values_file, keys=keys)
    return [
        Row(f"approve ({keys} keys)", CHANGE, "approve {confirmed}", submitted, "bob"),
        Row(f"undo ({keys} keys)", CHANGE, "undo {confirmed} -m outage", published),
        Row(f"revert ({keys} keys)", CHANGE, "revert {request}", published),
        Row(f"edit ({keys} keys)", CHANGE, "edit {namespace} -m sale", published, variables=EDITOR),
        Row(f"import ({keys} keys)", CHANGE, "import {namespace} --from-file values.json -m sale", values),
        Row(f"promote ({keys} keys)", CHANGE, f"promote keys-{keys} copy-{keys} --yes -m sale"),
    ]


_awaiting_publisher = partial(_approved, state="Approved", workflow={"publish": "manual"})
_needing_two = partial(_submitted, workflow={"minApprovers": 2})
_on_standby = partial(_approved, state="Approved", options={"standby": "throttle"})

CHANGES = [
    Row("submit", CHANGE, "submit prod-1/limit 5 -m sale"),
    Row("delete", CHANGE, "delete {namespace}/setting-0 -m unused", _approved),
    Row("amend", CHANGE, "amend {request} --set setting-0=amended", _submitted),
    Row("comment", CHANGE, "comment {request} -m Why", _submitted, "bob"),
    Row("reject", CHANGE, "reject {confirmed} -m untested", _submitted, "bob"),
    Row("withdraw", CHANGE, "withdraw {request}", _submitted),
    Row("dismiss", CHANGE, "dismiss {request} user:bob -m left", _needing_two, "cleo", after="approve {confirmed}"),
    Row("publish", CHANGE, "publish {confirmed}", _awaiting_publisher, "bob"),
    Row("resubmit", CHANGE, "resubmit {request}", _approved, after="undo {confirmed} -m outage"),
    Row("rollback", CHANGE, "rollback {namespace}/setting-0 --to-version 1 -m outage", _changed_twice),
    Row("restore", CHANGE, "restore {namespace} --to {before} -m outage", _changed_twice),
    Row("erase", CHANGE, "erase {namespace}/setting-0 --version 1 --yes", _changed_twice),
    Row("activate", CHANGE, "activate throttle --for 30m", _on_standby, "bob"),
    Row("freeze", CHANGE, "freeze {namespace} --until 1h -m sale", _namespace),
    Row("unfreeze", CHANGE, "unfreeze {namespace}", partial(_namespace, freeze={})),
    Row("rollout promote", CHANGE, "rollout promote {namespace}", _rolling_out, "bob"),
    Row("rollout abort", CHANGE, "rollout abort {namespace} -m outage", _rolling_out, "bob"),
    Row(
        "rollout retry", CHANGE, "rollout retry {namespace}", _rolling_out, after="rollout abort {namespace} -m outage"
    ),
    Row("keys issue", CHANGE, "keys issue reader --scope prod-1 --read-only"),
    Row("keys revoke", CHANGE, "keys revoke co/prod/s1/old --yes", after="keys issue old --scope prod-1"),
    *(row for keys in KEY_COUNTS for row in _changes_of(keys)),
]

ROWS = READS + CHANGES
