"""Writes Confman's manifests, and takes them through review."""

from company_sweep.client import Json

from .kubernetes import Kubernetes, each, until

API = "/apis/confman.io/v1alpha1/namespaces/config"


def manifest(kind: str, name: str, **spec: object) -> Json:
    metadata = {"name": name, "namespace": "config"}
    return {"apiVersion": "confman.io/v1alpha1", "kind": kind, "metadata": metadata, "spec": spec}


def namespace(name: str, path: str, **spec: object) -> Json:
    return manifest("ConfigNamespace", name, clusterRef={"name": "demo"}, path=path, **spec)


def config_set(name: str, values: Json) -> Json:
    return manifest("ConfigSet", name, namespaceRef={"name": name}, values=values, prune=True)


def request(name: str, target: str, values: Json, **spec: object) -> Json:
    changes = [{"key": key, "value": value} for key, value in values.items()]
    return manifest("PublishRequest", name, namespaceRef={"name": target}, changes=changes, reason="Sale", **spec)


def settings(count: int, value: str) -> Json:
    return {f"setting-{number}": f"{value}-{number}" for number in range(count)}


def path_of(item: Json) -> str:
    return f"{API}/{item['kind'].lower()}s/{item['metadata']['name']}"


class Objects:
    def __init__(self, kubernetes: Kubernetes) -> None:
        self._kubernetes = kubernetes

    def apply(self, item: Json, user: str = "ada") -> Json:
        path = f"{path_of(item)}?fieldManager=kubectl&force=true"
        return self._kubernetes.call("PATCH", path, item, user, "apply-patch+yaml")

    def status(self, item: Json) -> Json:
        """Empty until the operator has seen the current spec."""
        stored = self._kubernetes.get(path_of(item))
        status, generation = stored.get("status", {}), stored["metadata"]["generation"]
        return status if status.get("observedGeneration", generation) == generation else {}

    def is_ready(self, item: Json) -> bool:
        conditions = self.status(item).get("conditions", [])
        return any(one["type"] == "Ready" and one["status"] == "True" for one in conditions)

    def pending_request(self, item: Json) -> Json | None:
        """The request that awaits review: the item itself, or that of a ConfigSet."""
        if item["kind"] == "ConfigSet":
            name = self.status(item).get("request")
            return self.pending_request(manifest("PublishRequest", name)) if name else None
        status = self.status(item)
        return {**item, "status": status} if status.get("state") == "PendingReview" else None

    def wait_until_ready(self, item: Json) -> None:
        until(f"{path_of(item)} is ready", lambda: self.is_ready(item))

    def wait_for_state(self, item: Json, state: str) -> None:
        until(f"{path_of(item)} is {state}", lambda: self.status(item)["state"] == state)

    def declare(self, *namespaces: Json) -> None:
        each(self.apply, namespaces)
        each(self.wait_until_ready, namespaces)

    def submit(self, item: Json) -> Json:
        """Returns the pending request."""
        self.apply(item)
        return until(f"{path_of(item)} awaits review", lambda: self.pending_request(item))

    def decide(self, pending: Json, decision: str = "Approve") -> None:
        review = {"reviewer": "bob", "decision": decision, "reviewedDigest": pending["status"]["digest"]}
        self._kubernetes.patch(f"{path_of(pending)}/status?fieldManager=bob", {"status": {"reviews": [review]}}, "bob")

    def publish(self, item: Json) -> Json:
        """Returns the request as it was reviewed."""
        pending = self.submit(item)
        self.decide(pending)
        self.wait_until_ready(item)
        return pending
