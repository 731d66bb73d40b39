"""Runs a row's command over the slow link."""

import asyncio
import contextlib
import re
import shlex
import ssl
from collections import Counter
from collections.abc import AsyncIterator
from dataclasses import dataclass, replace
from functools import partial
from pathlib import Path

from company_sweep.client import HOST, SweepError

from . import kubelet
from .company import Company
from .idle import wait_until_idle
from .kubernetes import PEOPLE
from .link import Link, Traffic
from .rows import Kind, Row

COMMAND_SECONDS = 600
SETTLE_SECONDS = 60
# kubectl runs the plugin under this name to complete a word.
COMPLETER = "kubectl_complete-confman"


@dataclass
class Sample:
    traffic: Traffic
    api_calls: int
    node_calls: int
    # Printed without the delay, but not with it.
    lost_lines: list[str]


def lost_lines(near: str, far: str) -> list[str]:
    """Ignores numbers, ages and the widths of columns, which change from run to run."""

    def shapes(text: str) -> Counter[str]:
        return Counter(" ".join(re.sub(r"(\d+[a-z]*)+", "#", line).split()) for line in text.splitlines())

    return list((shapes(near) - shapes(far)).elements())


class Bench:
    def __init__(self, company: Company, link: Link, kubeconfig: Path) -> None:
        self._company = company
        self._link = link
        self._kubeconfig = kubeconfig

    async def measure(self, row: Row) -> Sample:
        company = self._company
        fields = row.prepare(company)
        if row.after:
            await self.run_unmeasured("bob", row.after.format_map(fields))
        line = row.line.format_map(fields)
        can_compare = row.kind is not Kind.CHANGE and row.until is None
        near = await self._run(row, line, is_slow=False) if can_compare else ""

        await wait_until_idle(company.server_pids, SETTLE_SECONDS)
        position, earlier_node_calls = company.kubernetes.audit_position(), company.installation.node_calls()
        far = await self._run(row, line, is_slow=True)
        traffic, calls = replace(self._link.traffic), company.kubernetes.calls_since(position, PEOPLE)
        node_calls = company.installation.node_calls() - earlier_node_calls

        trace = [f"{call['requestReceivedTimestamp'][11:23]} {call['verb']} {call['requestURI']}" for call in calls]
        trace += [f"{count} of {labels}" for labels, count in node_calls.items()]
        (company.scratch / f"{row.name}.txt").write_text("\n".join([line, *trace, "", far]))
        return Sample(traffic, len(calls), node_calls.total(), lost_lines(near, far))

    async def run_unmeasured(self, user: str, line: str) -> None:
        await self._run(Row(line, Kind.CHANGE, line, user=user), line, is_slow=False)

    async def _run(self, row: Row, line: str, is_slow: bool) -> str:
        company = self._company
        self._link.traffic = Traffic()
        process = await asyncio.create_subprocess_exec(
            company.scratch / COMPLETER if row.is_completion else company.plugin,
            *("--context", row.user, *shlex.split(line)),
            cwd=company.scratch,
            env=company.environment | row.variables | {"KUBECONFIG": str(self._kubeconfig)},
            stdin=asyncio.subprocess.DEVNULL,
            stdout=asyncio.subprocess.PIPE,
            stderr=asyncio.subprocess.STDOUT,
        )
        counting = asyncio.create_task(self._link.count(process.pid) if is_slow else asyncio.sleep(0))
        output = b""
        try:
            async with asyncio.timeout(COMMAND_SECONDS):
                while process.stdout and (data := await process.stdout.read(1 << 16)):
                    output += data
                    if row.until and row.until.encode() in output:
                        return output.decode()
                if await process.wait() not in row.exit_codes or row.until:
                    raise SweepError(f"`{line}` ended with {process.returncode}: {output[-500:].decode().strip()}")
                return output.decode()
        finally:
            counting.cancel()
            if process.returncode is None:
                process.kill()
            await asyncio.gather(counting, process.wait(), return_exceptions=True)


@contextlib.asynccontextmanager
async def bench_for(company: Company) -> AsyncIterator[Bench]:
    kubernetes = company.kubernetes
    link = Link(kubernetes.port, company.server_pids)
    # The API server accepts any certificate of a kubelet.
    tls = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
    tls.load_cert_chain(kubernetes.pki / "apiserver.crt", kubernetes.pki / "apiserver.key")
    forward = partial(kubelet.serve, link, company.installation.ports["http"])
    servers = [await asyncio.start_server(link.serve, HOST, 0), await asyncio.start_server(forward, HOST, 0, ssl=tls)]
    link_port, kubelet_port = (server.sockets[0].getsockname()[1] for server in servers)
    try:
        company.installation.forward_ports_to(kubelet_port)
        (company.scratch / COMPLETER).symlink_to(company.plugin)
        bench = Bench(company, link, kubernetes.write_kubeconfig(company.scratch / "slow.kubeconfig", link_port))
        # Each person has logged in before.
        for user in PEOPLE:
            await bench.run_unmeasured(user, "whoami")
        yield bench
    finally:
        for server in servers:
            server.close()
            server.abort_clients()
