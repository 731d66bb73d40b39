import { type ReactNode, useState } from "react";

import { useRollout } from "../../api/rollouts";
import type { Rollout, Schemas } from "../../api/types";
import { DataTable, Label } from "../../components/page";
import { Principal } from "../../components/Principal";
import { ShowMore } from "../../components/ShowMore";
import { Empty, ErrorAlert, Pending } from "../../components/states";
import { Time } from "../../components/Time";
import { Visible } from "../../components/Visible";
import { isRunning } from "./changes";
import { RolloutPanel } from "./RolloutPanel";
import { ChangeName } from "./writes";

const ROWS = 50;

/** A namespace's rollout, and which pods and readers have which change. */
export function RolloutTab({ namespace }: { namespace: string }): ReactNode {
  const query = useRollout(namespace);
  const { data: rollout } = query;
  if (rollout === undefined) return <Pending query={query} />;
  if (rollout === null) {
    return (
      <Empty title="No rollout">
        Applications that read over HTTP get changes as soon as they are published. <code>spec.rollout</code> of a
        ConfigNamespace delivers them in stages.
      </Empty>
    );
  }
  const stagesReaders = !rollout.isWatch && !rollout.unstaged?.some((who) => who.startsWith("HTTP readers"));
  return (
    <>
      <ErrorAlert error={query.error} retry={query.refetch} />
      <RolloutPanel rollout={rollout} />
      {!rollout.observed?.workloads.length && <Pods pods={rollout.attempt?.pods ?? []} />}
      {stagesReaders && <Readers rollout={rollout} />}
    </>
  );
}

function Pods({ pods }: { pods: Schemas["RolloutPodView"][] }): ReactNode {
  const [shown, setShown] = useState(ROWS);
  if (pods.length === 0) return null;
  const sorted = pods.toSorted((a, b) => Number(a.hasFetched) - Number(b.hasFetched));
  return (
    <>
      <DataTable label="Selected pods" head={["Selected pod", "Changes"]}>
        {sorted.slice(0, shown).map(({ name, uid, hasFetched }) => (
          <tr key={uid}>
            <td className="wide">
              <Visible text={name} />
            </td>
            <td>
              <Label tone={hasFetched ? "success" : "warning"}>{hasFetched ? "Fetched" : "Not fetched yet"}</Label>
            </td>
          </tr>
        ))}
      </DataTable>
      <ShowMore shown={shown} total={pods.length} noun="pod" step={ROWS} onChange={setShown} />
    </>
  );
}

function Readers({ rollout: { readers, changes } }: { rollout: Rollout }): ReactNode {
  const [shown, setShown] = useState(ROWS);
  if (readers.length === 0) return <p className="muted">No application has read over HTTP in the last 24 hours.</p>;
  const running = changes
    .filter(isRunning)
    .map((change, index) => [index > 0 && ", ", <ChangeName key={change.index} change={change} />]);
  const valuesOf = ({ hasChanges, current, isSpared }: Schemas["RolloutReaderView"]): ReactNode => {
    if (hasChanges && running.length > 0) return running;
    if (current) return <Label>{changes.length > 0 ? "Last good values" : "Published values"}</Label>;
    if (isSpared) return <Label>Values without the failed changes</Label>;
    if (changes.some(({ state }) => state === "Failed")) return <Label tone="danger">Perhaps a failed change</Label>;
    return <Label tone="warning">Older values</Label>;
  };
  // Those with the changes come first, then the outdated ones.
  const sorted = readers.toSorted(
    (a, b) =>
      Number(b.hasChanges) - Number(a.hasChanges) ||
      Number(a.current) - Number(b.current) ||
      Number(a.isSpared ?? false) - Number(b.isSpared ?? false),
  );
  return (
    <>
      <DataTable label="Readers" head={["Reader", "Pod or address", "Last read", "Has"]}>
        {sorted.slice(0, shown).map((reader, index) => (
          <tr key={index}>
            <td className="wide">
              <Principal name={reader.principal} avatar />
            </td>
            <td>
              <Visible text={reader.pod ?? reader.address ?? ""} />
            </td>
            <td className="nowrap">
              <Time at={reader.lastRead} />
            </td>
            <td>{valuesOf(reader)}</td>
          </tr>
        ))}
      </DataTable>
      <ShowMore shown={shown} total={readers.length} noun="reader" step={ROWS} onChange={setShown} />
    </>
  );
}
