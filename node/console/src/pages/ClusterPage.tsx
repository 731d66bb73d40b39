import { Progress } from "@mantine/core";
import { LockIcon } from "@primer/octicons-react";
import { useQuery } from "@tanstack/react-query";
import type { ReactNode } from "react";

import { api, dataOf, hasStatus } from "../api/client";
import type { Schemas } from "../api/types";
import { CodeBlock } from "../components/CodeBlock";
import { DataTable, Label, PageHeader } from "../components/page";
import { Empty, ErrorAlert, Pending } from "../components/states";
import { Time } from "../components/Time";
import { count, formatBytes } from "../text";

export function ClusterPage(): ReactNode {
  const status = useQuery({
    queryKey: ["cluster", "status"],
    queryFn: () => dataOf(api.GET("/api/v1/admin/status")),
    refetchInterval: ({ state }) => !hasStatus(state.error, 403, 404) && 5000,
  });
  const cluster = status.data;
  return (
    <div className="stack narrow">
      <PageHeader title="Cluster">{cluster && <span className="mono">{cluster.clusterId}</span>}</PageHeader>
      {hasStatus(status.error, 403, 404) ? (
        <Empty icon={LockIcon} title="Only admins of / can see the cluster's members">
          <p>Kubernetes shows its health to anyone who can read the ConfmanCluster:</p>
          <CodeBlock text="kubectl confman status" />
        </Empty>
      ) : cluster ? (
        <>
          <ErrorAlert error={status.error} retry={status.refetch} />
          <Overview cluster={cluster} />
        </>
      ) : (
        <Pending query={status} />
      )}
    </div>
  );
}

/** The pod's name, or the address where there is none. */
function nameOf({ address }: Schemas["ClusterMemberView"]): string {
  return /^([a-z][\w-]*)\./i.exec(address)?.[1] ?? address;
}

function Overview({ cluster }: { cluster: Schemas["ClusterStatusView"] }): ReactNode {
  const { members } = cluster;
  const leader = members.find(({ nodeId }) => nodeId === cluster.leader);
  const backups = useQuery({
    queryKey: ["cluster", "backups"],
    queryFn: () => dataOf(api.GET("/api/v1/admin/backups")),
    refetchInterval: 60_000,
  });
  const last = backups.data?.items.toSorted((first, second) => first.takenAt.localeCompare(second.takenAt)).at(-1);
  const noBackup = backups.data ? "None" : backups.error ? "Unknown" : "…";
  const tiles: [string, ReactNode, string][] = [
    ["Members", `${members.filter(({ report }) => report).length} of ${members.length}`, "answering"],
    ["Leader", leader ? nameOf(leader) : "None", `term ${cluster.term}`],
    ["Committed index", cluster.committedIndex.toLocaleString("en"), `cluster version ${cluster.clusterVersion ?? 1}`],
    [
      "Last backup",
      last ? <Time at={last.takenAt} /> : noBackup,
      last ? `${formatBytes(last.bytes)}, ${count(backups.data?.items.length ?? 0, "backup")} kept` : "see spec.backup",
    ],
  ];
  return (
    <>
      <dl className="tiles">
        {tiles.map(([name, value, detail]) => (
          <div key={name} className="panel padded">
            <dt className="muted">{name}</dt>
            <dd className="figure">{value}</dd>
            <dd className="muted small">{detail}</dd>
          </div>
        ))}
      </dl>
      <ErrorAlert error={backups.error} retry={backups.refetch} />
      <DataTable label="Members" head={["Member", "Role", "Lag", "Disk", "Version"]}>
        {members.map((member) => {
          const { nodeId, role, report } = member;
          return (
            <tr key={nodeId}>
              <td className="nowrap" title={member.address}>
                <strong>{nameOf(member)}</strong>
                <div className="muted small">{nodeId}</div>
              </td>
              <td>
                <Label tone={report ? (role === "Leader" ? "success" : undefined) : "danger"}>
                  {report ? role : "Unreachable"}
                </Label>
              </td>
              <td className="nowrap">
                {report && (report.lag > 0 ? `${report.lag.toLocaleString("en")} behind` : "Up to date")}
              </td>
              <td className="nowrap">{report && <Disk disk={report.disk} />}</td>
              <td>{report?.version}</td>
            </tr>
          );
        })}
      </DataTable>
    </>
  );
}

function Disk({ disk }: { disk: Schemas["DiskView"] }): ReactNode {
  const used = Math.round(100 * (1 - disk.freeBytes / Math.max(disk.totalBytes, 1)));
  return (
    <>
      <Progress value={used} color={used < 90 ? "blue" : "red"} aria-label="Disk used" my={6} />
      <div className="muted small">
        {formatBytes(disk.freeBytes)} free of {formatBytes(disk.totalBytes)} · state {formatBytes(disk.stateBytes)}, log{" "}
        {formatBytes(disk.logBytes)}
      </div>
    </>
  );
}
