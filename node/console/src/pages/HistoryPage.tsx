import { Button, NativeSelect } from "@mantine/core";
import { HistoryIcon, PencilIcon } from "@primer/octicons-react";
import { type ReactNode, useEffect, useMemo } from "react";
import { Link, Redirect } from "wouter";

import { api, dataOf, fresh, hasStatus } from "../api/client";
import { usePages } from "../api/queries";
import { useRollout } from "../api/rollouts";
import type { Schemas } from "../api/types";
import { useRefusal } from "../auth/login";
import { DeliveryLabel } from "../components/DeliveryLabel";
import { Expiry } from "../components/Expiry";
import { FailureLabel } from "../components/FailureLabel";
import { GuardedButton, RefusalNote } from "../components/GuardedButton";
import { useOverlays } from "../components/overlays";
import { Label, NamespaceLink, PageHeader } from "../components/page";
import { Principal } from "../components/Principal";
import { Prose } from "../components/Prose";
import { Empty, LoadMore, Notice, Pending } from "../components/states";
import { Time } from "../components/Time";
import { ValueSummary } from "../components/ValueSummary";
import { Visible } from "../components/Visible";
import { ChangeList } from "../diff/ChangeList";
import { keyParameter, shownKey } from "../keys";
import { keyTarget } from "../paths";
import { setQuery, urls, useQueryParameters } from "../urls";
import { contentOf } from "../values";
import { RollbackDialog } from "./actions/Rollback";
import { EraseButton } from "./erasure/EraseButton";

type Version = Schemas["VersionView"];

export function HistoryPage({ namespace }: { namespace: string }): ReactNode {
  const key = keyParameter(useQueryParameters());
  // The history of a whole namespace is its activity.
  return key ? (
    <KeyHistory namespace={namespace} name={key} />
  ) : (
    <Redirect replace to={urls.activity(namespace, { range: "all" })} />
  );
}

function KeyHistory({ namespace, name: key }: { namespace: string; name: string }): ReactNode {
  const parameters = useQueryParameters();
  const refusal = useRefusal(namespace, "editor");
  const { showDialog } = useOverlays();
  const rollout = useRollout(namespace).data;
  const versions = usePages(["values", namespace, "history", key], async (cursor) => {
    const params = {
      path: { path: keyTarget(namespace, key) },
      query: { ...fresh(), values: "true", secrets: "masked", cursor },
    };
    return (await dataOf(api.GET("/api/v1/history/{path}", { params }))) as Schemas["VersionPage"];
  });
  const { data, hasNextPage, isFetching, error, fetchNextPage } = versions;
  const newest = data?.[0];
  const to = Number(parameters.get("to") ?? newest?.version);
  const from = Number(parameters.get("from") ?? data?.find(({ version }) => version < to)?.version ?? 0);
  const needsOlder = hasNextPage && (data?.at(-1)?.version ?? 0) > Math.min(from || to - 1, to);
  useEffect(() => {
    if (needsOlder && !isFetching && !error) void fetchNextPage();
  }, [needsOlder, isFetching, error, fetchNextPage]);

  const header = (
    <PageHeader
      title={shownKey(key)}
      suffix="History"
      actions={
        <GuardedButton
          refusal={refusal}
          href={urls.edit(namespace, key)}
          variant="default"
          leftSection={<PencilIcon />}
        >
          Edit
        </GuardedButton>
      }
    >
      <span>
        in <NamespaceLink path={namespace} />
      </span>
      <RefusalNote refusal={refusal} namespace={namespace} />
    </PageHeader>
  );
  if (hasStatus(error, 400, 404) || data?.length === 0) {
    return (
      <div className="stack">
        {header}
        <Empty icon={HistoryIcon} title="No versions">
          This key was never published here, or you have no role in the namespace.
        </Empty>
      </div>
    );
  }
  if (!data || !newest) return <Pending query={versions} />;

  const options = [...data.map(({ version }) => String(version)), "0"].map((value) => ({
    value,
    label: value === "0" ? "No value" : `Version ${value}`,
  }));
  const select = (label: string, name: string, value: number): ReactNode => (
    <NativeSelect
      label={label}
      data={options}
      value={value}
      onChange={(event) => setQuery({ from, to, [name]: event.target.value })}
    />
  );
  return (
    <div className="stack narrow">
      {header}
      <div className="row">
        {select("From", "from", from)}
        {select("To", "to", to)}
      </div>
      {needsOlder ? <Pending query={versions} /> : <Difference name={key} versions={data} from={from} to={to} />}
      <h2>Versions</h2>
      <ul className="panel list">
        {data.map((version) => (
          <VersionRow
            key={version.version}
            version={version}
            inRollout={rollout?.changes.find(({ index }) => index === version.position.index)}
            refusal={refusal}
            onRollBack={
              version === newest || version.deleted || version.erased
                ? undefined
                : () =>
                    showDialog((close) => (
                      <RollbackDialog namespace={namespace} name={key} to={version.version} onClose={close} />
                    ))
            }
          >
            {!version.live && !version.deleted && (
              <EraseButton
                namespace={namespace}
                target={{ kind: "version", namespace, key, version: version.version }}
              />
            )}
          </VersionRow>
        ))}
      </ul>
      <LoadMore pages={versions} />
    </div>
  );
}

function Difference(props: { name: string; versions: Version[]; from: number; to: number }): ReactNode {
  const { name, versions, from, to } = props;
  const [before, after] = [from, to].map((number) => versions.find(({ version }) => version === number));
  const changes = useMemo(
    () => [{ key: name, before: contentOf(before), after: contentOf(after) }],
    [name, before, after],
  );
  if ((from !== 0 && !before) || (to !== 0 && !after)) {
    return <Notice tone="warning">That version does not exist or is no longer retained.</Notice>;
  }
  return <ChangeList changes={changes} heading={from === 0 ? `Version ${to}` : `Version ${from} → ${to}`} />;
}

interface RowProps {
  version: Version;
  inRollout: Schemas["RolloutChangeView"] | undefined;
  refusal: string | undefined;
  onRollBack?: () => void;
  /** Further buttons. */
  children: ReactNode;
}

function VersionRow({ version, inRollout, refusal, onRollBack, children }: RowProps): ReactNode {
  const { version: number, requestId, approvers, author, reason, publishedBy } = version;
  const hasOtherPublisher = publishedBy !== author && !approvers.includes(publishedBy);
  return (
    <li>
      <div className="grow">
        <div className="row">
          <strong>Version {number}</strong>
          {version.live && !version.failure && <Label tone={inRollout ? undefined : "success"}>Current</Label>}
          {inRollout && !version.failure && <DeliveryLabel delivery={{ state: inRollout.state }} />}
          <FailureLabel failure={version.failure} />
          {version.deleted && <Label tone="danger">Deleted</Label>}
          {version.erased && <Label tone="warning">Erased</Label>}
          <Expiry at={version.expiresAt} />
          {version.pinned && <Label>Pinned</Label>}
          <span className="mono clip grow">
            <ValueSummary value={version} />
          </span>
        </div>
        {reason && <Prose text={reason} by={author ?? publishedBy} />}
        <div className="muted small">
          {author ? (
            <>
              By <Principal name={author} />
            </>
          ) : (
            "Published"
          )}{" "}
          <Time at={version.publishedAt} />
          {approvers.length > 0 && " · approved by "}
          {approvers.map((name, index) => [index > 0 && ", ", <Principal key={name} name={name} />])}
          {hasOtherPublisher && (
            <>
              {" "}
              · published by <Principal name={publishedBy} />
            </>
          )}
          {(!requestId || approvers.length === 0) && " · without review"}
          {requestId && (
            <>
              {" · "}
              <Link href={urls.request(requestId)}>
                <Visible text={version.requestName ?? requestId} />
              </Link>
            </>
          )}
        </div>
      </div>
      <div className="row end">
        <Button
          variant="default"
          size="xs"
          aria-label={`Show changes of version ${number}`}
          onClick={() => {
            setQuery({ from: null, to: number });
            scrollTo(0, 0);
          }}
        >
          Show changes
        </Button>
        {onRollBack && (
          <GuardedButton
            refusal={refusal}
            variant="default"
            size="xs"
            aria-label={`Roll back to version ${number}`}
            onClick={onRollBack}
          >
            Roll back
          </GuardedButton>
        )}
        {children}
      </div>
    </li>
  );
}
