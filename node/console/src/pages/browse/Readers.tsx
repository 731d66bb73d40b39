import { Checkbox } from "@mantine/core";
import { ServerIcon } from "@primer/octicons-react";
import { useQuery } from "@tanstack/react-query";
import type { ReactNode } from "react";

import { api, dataOf } from "../../api/client";
import { DataTable, Label, NamespaceLink } from "../../components/page";
import { Principal } from "../../components/Principal";
import { Empty, ErrorAlert, Loading, Notice } from "../../components/states";
import { Time } from "../../components/Time";
import { Visible } from "../../components/Visible";
import { namespaceTarget } from "../../paths";
import { capitalized, count } from "../../text";
import { setQuery, useQueryParameters } from "../../urls";

export function Readers({ namespace: path }: { namespace: string }): ReactNode {
  const descendants = useQueryParameters().get("descendants") !== "false";
  const params = { path: { path: namespaceTarget(path) }, query: { descendants: String(descendants) } };
  const { data, error, isPending, refetch } = useQuery({
    queryKey: ["values", path, "readers", descendants],
    queryFn: () => dataOf(api.GET("/api/v1/readers/{path}", { params })),
    // Reads cause no events.
    refetchInterval: 10_000,
  });
  return (
    <>
      <div className="row spread">
        <Checkbox
          label="Include the namespaces below"
          checked={descendants}
          onChange={() => setQuery({ descendants: descendants ? "false" : null })}
        />
        <span className="muted" role="status">
          {data && `${count(data.count, "reader")} in the last 24 hours`}
        </span>
      </div>
      <ErrorAlert error={error} retry={refetch} />
      {isPending && <Loading />}
      {data && (data.truncated || data.unreachableNodes > 0) && (
        <Notice tone="warning" title="This list is incomplete">
          {data.truncated && <p>There are more readers than it can hold.</p>}
          {data.unreachableNodes > 0 && <p>{count(data.unreachableNodes, "node")} did not answer.</p>}
        </Notice>
      )}
      {data?.items.length === 0 && (
        <Empty icon={ServerIcon} title="No recent readers">
          Applications appear here once they fetch values from a node. The console's own reads do not count.
        </Empty>
      )}
      {data && data.items.length > 0 && (
        <>
          <DataTable label="Readers" head={["Reader", "Namespace", "Protocol", "Last read", "Fetched"]}>
            {data.items.map(({ namespace, principal, pod, protocol, tls, lastRead, current }, index) => (
              <tr key={index}>
                <td className="wide">
                  <Principal name={principal} avatar />
                  {pod && (
                    <div className="muted small">
                      Pod <Visible text={pod} />
                    </div>
                  )}
                </td>
                <td>
                  <NamespaceLink path={namespace} />
                </td>
                <td>
                  {protocol === "http" ? "HTTP" : capitalized(protocol)}
                  {tls === false && <div className="muted small">Without TLS</div>}
                </td>
                <td className="nowrap">
                  <Time at={lastRead} />
                </td>
                <td>
                  <Label tone={current ? "success" : "warning"}>{current ? "Current version" : "Older version"}</Label>
                </td>
              </tr>
            ))}
          </DataTable>
          <p className="muted">Nodes see what a reader fetched, not whether it applied it.</p>
        </>
      )}
    </>
  );
}
