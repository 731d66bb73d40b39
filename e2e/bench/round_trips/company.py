"""Builds a company in one Kubernetes namespace, or starts from a copy of one that was kept."""

import contextlib
import itertools
import os
import shutil
import sys
import zlib
from collections.abc import Iterator
from pathlib import Path

from .installation import Installation
from .kubernetes import CACHE, Kubernetes, each, until
from .objects import Objects, config_set, namespace, request, settings

ENVIRONMENTS = ("staging", "prod")
# Of the namespaces `keys-N`. Each has an empty twin, `copy-N`.
KEY_COUNTS = (30, 300)
SETTINGS = 10


def service(environment: str, number: int) -> tuple[str, str]:
    """The name of its objects, and its path."""
    return f"{environment}-{number}", f"/co/{environment}/s{number}"


class Company:
    """Each of its `size` services has a ConfigNamespace and a published ConfigSet, and every fifth an open request."""

    def __init__(self, size: int, binaries: Path, plugin: Path, folder: Path) -> None:
        self.size = size
        self.plugin = plugin
        self.services = [(environment, number) for number in range(size // 2) for environment in ENVIRONMENTS]
        self.scratch = folder / "run"
        self.environment = {
            **{name: value for name, value in os.environ.items() if not _changes_behaviour(name)},
            "PATH": f"{CACHE / 'bin'}:{os.environ['PATH']}",
            "KUBECACHEDIR": str(self.scratch / "cache"),
            "NO_COLOR": "1",
        }
        self.kubernetes = Kubernetes(f"trips-{size}-{zlib.crc32(bytes(folder)):08x}", self.scratch, self.environment)
        self.objects = Objects(self.kubernetes)
        self._saved = folder / "saved"
        self._data = {"etcd": self.kubernetes.folder / "etcd", "node": self.scratch / "node"}
        self.installation = Installation(self.kubernetes, binaries, self._data["node"], self.scratch, self.environment)
        self._numbers = itertools.count()

    @property
    def server_pids(self) -> list[int]:
        return self.kubernetes.server_pids() + self.installation.pids

    def new_name(self, prefix: str) -> str:
        return f"{prefix}-{next(self._numbers)}"

    @contextlib.contextmanager
    def running(self, keep: bool) -> Iterator[None]:
        """With `keep`, the stopped Kubernetes stays too, because it holds the certificates and ports."""
        shutil.rmtree(self.scratch, ignore_errors=True)
        self.scratch.mkdir(parents=True)
        try:
            if self._is_saved():
                self._restart()
            else:
                self._build()
                if keep:
                    self._save()
                    self._restart()
            yield
        finally:
            self._stop()
            if not (keep and self._is_saved()):
                self.kubernetes.down()

    def _build(self) -> None:
        print(f"Building the company of {self.size} services.", file=sys.stderr)
        shutil.rmtree(self._saved, ignore_errors=True)
        self.kubernetes.down()
        self.kubernetes.up()
        self.installation.install()

        objects = self.objects
        top = [*ENVIRONMENTS, *(f"{prefix}-{count}" for prefix in ("keys", "copy") for count in KEY_COUNTS)]
        objects.declare(namespace("co", "/co"))
        objects.declare(*(namespace(name, f"/co/{name}") for name in top))
        for count in KEY_COUNTS:
            objects.publish(request(f"fill-{count}", f"keys-{count}", settings(count, "first")))

        objects.declare(*(namespace(*service(*one)) for one in self.services))
        sets = [config_set(service(*one)[0], settings(SETTINGS, one[0])) for one in self.services]
        each(objects.apply, sets)
        each(objects.publish, sets)
        names = [service(*one)[0] for one in self.services[::5]]
        each(objects.submit, [request(f"open-{name}", name, {"limit": 1}) for name in names])

        # `status` has a note about this change. It is last by name and path, so a list that is cut short loses it.
        self.start_rollout("zone")

    def start_rollout(self, name: str) -> None:
        stage = {"name": "canary", "readers": ["key:canary"], "soak": "1s", "promote": "manual"}
        self.objects.declare(namespace(name, f"/co/{name}", rollout={"stages": [stage]}))
        pending = self.objects.submit(request(name, name, {"limit": 1}))
        self.objects.decide(pending)
        self.objects.wait_for_state(pending, "Published")

    def _is_saved(self) -> bool:
        return (self._saved / "complete").exists() and self.kubernetes.pki.exists()

    def _save(self) -> None:
        self._stop()
        for name, folder in self._data.items():
            shutil.copytree(folder, self._saved / name)
        (self._saved / "complete").touch()

    def _restart(self) -> None:
        print(f"Starting the kept company of {self.size} services.", file=sys.stderr)
        self._stop()
        for name, folder in self._data.items():
            shutil.rmtree(folder, ignore_errors=True)
            shutil.copytree(self._saved / name, folder)
        self.kubernetes.up()
        self.installation.start()

        probe = namespace("started", "/co/started")
        until("admission answers", lambda: self.objects.apply(probe), pause=1)
        self.objects.wait_until_ready(probe)

    def _stop(self) -> None:
        self.installation.stop()
        self.kubernetes.stop()


def _changes_behaviour(variable: str) -> bool:
    return variable.startswith(("CONFMAN_", "OTEL_", "KUBE")) or variable.lower().endswith("_proxy")
