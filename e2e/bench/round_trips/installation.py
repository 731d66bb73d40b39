"""Installs Confman in a local Kubernetes, and runs admission, the operator and one node as plain processes."""

import base64
import json
import re
import subprocess
from collections import Counter
from pathlib import Path

from company_sweep.client import HOST, Client, Json
from company_sweep.node import free_ports

from .kubernetes import PEOPLE, REPOSITORY, SERVICE_ACCOUNT_PREFIX, Kubernetes, until
from .objects import Objects, manifest

LISTENERS = ("http", "internal", "peer", "metrics", "webhook", "admission", "operator")
OPERATOR_ROLES = ("confman-cluster-host", "confman-projector", "confman-rollout", "confman-evict")
PEOPLES_ROLES = ("confman-edit", "confman-reviewer", "confman-governor", "edit")
CLUSTER = manifest("ConfmanCluster", "demo", replicas=1, rootAdmins=[f"user:{name}" for name in PEOPLE])
NAMESPACE = "/api/v1/namespaces/config"
POD = f"{NAMESPACE}/pods/demo-0"
STOP_SECONDS = 60


def _documents(text: str) -> list[Json]:
    """kubectl prints one JSON document after the other."""
    return json.loads("[" + text.replace("\n}\n{", "\n},{") + "]")


class Installation:
    """`folder` has all that outlasts the processes, apart from Kubernetes' own data."""

    def __init__(
        self, kubernetes: Kubernetes, binaries: Path, folder: Path, scratch: Path, environment: dict[str, str]
    ) -> None:
        self._kubernetes = kubernetes
        self._objects = Objects(kubernetes)
        self._binaries = binaries
        self._folder = folder
        self._scratch = scratch
        self._environment = environment
        self._processes: list[subprocess.Popen[bytes]] = []

    @property
    def ports(self) -> dict[str, int]:
        return json.loads((self._folder / "ports.json").read_text())

    @property
    def pids(self) -> list[int]:
        return [process.pid for process in self._processes]

    def install(self) -> None:
        self._folder.mkdir()
        (self._folder / "ports.json").write_text(json.dumps(free_ports(LISTENERS)))
        self._apply_manifests()
        self._grant_roles()
        self._start_operator()
        until("the cluster is admitted", lambda: self._objects.apply(CLUSTER, "platform"), pause=1)
        self._mount_secrets()
        self._start_node()
        self._objects.wait_until_ready(CLUSTER)
        self._schedule_pod()

    def start(self) -> None:
        """Applies the manifests again, since they may have changed with the binaries."""
        self._apply_manifests()
        self._start_node()
        self._start_operator()

    def stop(self) -> None:
        for process in self._processes:
            process.terminate()
        for process in self._processes:
            try:
                process.wait(STOP_SECONDS)
            except subprocess.TimeoutExpired:
                process.kill()
                process.wait()
        self._processes.clear()

    def forward_ports_to(self, kubelet_port: int) -> None:
        status = {
            "addresses": [{"type": "InternalIP", "address": HOST}],
            "daemonEndpoints": {"kubeletEndpoint": {"Port": kubelet_port}},
        }
        self._kubernetes.patch("/api/v1/nodes/local/status", {"status": status})

    def node_calls(self) -> Counter[str]:
        """Those of the public API so far, by their labels."""
        client = Client(self.ports["http"], self.ports["metrics"], {})
        metrics = client.call(None, "GET", "/metrics").body.decode()
        client.close()
        lines = re.findall(r'(?m)^confman_http_requests_total\{(.*route="/api/.*)\} (\d+)', metrics)
        return Counter({labels: int(count) for labels, count in lines})

    def _apply_manifests(self) -> None:
        source = str(REPOSITORY / "manifests/install.yaml")
        printed = self._kubernetes.kubectl("create", "--dry-run=client", "--validate=false", "-o", "json", "-f", source)
        items = [item for item in _documents(printed) if item["kind"] != "Deployment"]
        for webhook in (webhook for item in items for webhook in item.get("webhooks", [])):
            url = f"https://{self._address('webhook')}{webhook['clientConfig']['service']['path']}"
            webhook.update(clientConfig={"url": url}, timeoutSeconds=25)
        listed = json.dumps({"apiVersion": "v1", "kind": "List", "items": items})
        self._kubernetes.kubectl("apply", "--server-side", "-f", "-", text=listed)

    def _grant_roles(self) -> None:
        self._kubernetes.call("POST", "/api/v1/namespaces", {"metadata": {"name": "config"}})
        operator = [SERVICE_ACCOUNT_PREFIX + "confman-operator"]
        for role, users in (dict.fromkeys(OPERATOR_ROLES, operator) | dict.fromkeys(PEOPLES_ROLES, PEOPLE)).items():
            binding = {
                "metadata": {"name": role},
                "subjects": [{"kind": "User", "name": user} for user in users],
                "roleRef": {"kind": "ClusterRole", "name": role},
            }
            self._kubernetes.call("POST", "/apis/rbac.authorization.k8s.io/v1/namespaces/config/rolebindings", binding)

    def _mount_secrets(self) -> None:
        pod = until("the node has a pod", lambda: self._kubernetes.get(POD))["spec"]
        until("the node has a Secret", lambda: self._kubernetes.get(f"{NAMESPACE}/secrets/demo-nodes"))
        secrets = {one["metadata"]["name"]: one for one in self._kubernetes.get(f"{NAMESPACE}/secrets")["items"]}
        files = {
            "accounts/issuer": self._kubernetes.get("/.well-known/openid-configuration")["issuer"].encode(),
            "accounts/jwks": json.dumps(self._kubernetes.get("/openid/v1/jwks")).encode(),
        }
        for volume in (volume for volume in pod["volumes"] if "secret" in volume):
            data = secrets.get(volume["secret"]["secretName"], {}).get("data", {})
            paths = {item["key"]: item["path"] for item in volume["secret"].get("items", [])} or {k: k for k in data}
            for key in paths.keys() & data.keys():
                files[f"{volume['name']}/{paths[key]}"] = base64.b64decode(data[key])

        (self._folder / "api-keys").mkdir()
        for name, content in files.items():
            (self._folder / name).parent.mkdir(parents=True, exist_ok=True)
            (self._folder / name).write_bytes(content)

    def _schedule_pod(self) -> None:
        self._kubernetes.call("POST", "/api/v1/nodes", {"metadata": {"name": "local"}})
        self._kubernetes.call("POST", f"{POD}/binding", {"metadata": {"name": "demo-0"}, "target": {"name": "local"}})
        status = {"phase": "Running", "conditions": [{"type": "Ready", "status": "True"}]}
        self._kubernetes.patch(f"{POD}/status", {"status": status})

    def _start_operator(self) -> None:
        admission = {"webhook-address": self._address("webhook"), "further-hosts": HOST}
        operator = {"nodes": f"config/demo=https://{self._address('internal')}|{self._address('peer')}"}
        for name, verb, options in (("admission", "admission", admission), ("operator", "run", operator)):
            account = f"/api/v1/namespaces/confman-system/serviceaccounts/confman-{name}/token"
            token = self._kubernetes.call("POST", account, {"spec": {"expirationSeconds": 86400}})["status"]["token"]
            kubeconfig = self._scratch / f"{name}.kubeconfig"
            self._kubernetes.write_kubeconfig(kubeconfig, self._kubernetes.port, token)
            options = {**options, "observe-address": self._address(name)}
            self._start(name, "confman-operator", [verb, "--unguarded"], options, KUBECONFIG=str(kubeconfig))

    def _start_node(self) -> None:
        variables = self._kubernetes.get(POD)["spec"]["containers"][0]["env"]
        options = {
            "cluster-id": next(one["value"] for one in variables if one["name"] == "CONFMAN_CLUSTER_ID"),
            "advertise": self._address("peer"),
            **{f"{name}-address": self._address(name) for name in ("http", "internal", "peer", "metrics")},
            "data-dir": "data",
            "tls-dir": "tls",
            "http-tls-dir": "http-tls",
            "tls-name": "demo-0",
            "api-keys-dir": "api-keys",
            "bootstrap-token-file": "bootstrap/token",
            "service-account-issuer-dir": "accounts",
            "service-account-key-discovery": "never",
        }
        self._start("node", "confman-node", ["run"], options)

    def _start(self, name: str, program: str, words: list[str], options: dict[str, str], **variables: str) -> None:
        command = [self._binaries / program, *words, *(f"--{option}={value}" for option, value in options.items())]
        # Admission looks for the nodes' Service, which only a cluster's DNS knows. Make that fail without a query.
        environment = self._environment | variables | {"RES_OPTIONS": "attempts:0"}
        with open(self._scratch / f"{name}.log", "ab") as log:
            self._processes.append(subprocess.Popen(command, cwd=self._folder, env=environment, stdout=log, stderr=log))

    def _address(self, listener: str) -> str:
        return f"{HOST}:{self.ports[listener]}"
