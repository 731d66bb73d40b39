import { Button, NativeSelect } from "@mantine/core";
import { HistoryIcon, PencilIcon } from "@primer/octicons-react";
import { type ReactNode, useEffect, useMemo, useState } from "react";
import { Link, Redirect, useLocation } from "wouter";

import { api, dataOf, fresh, hasStatus } from "../api/client";
import { useSingleMutation } from "../api/mutation";
import { queryClient, useNamespace, usePages } from "../api/queries";
import type { Schemas } from "../api/types";
import { rollBack } from "../api/writes";
import { useLogin, useRefusal } from "../auth/login";
import { Expiry } from "../components/Expiry";
import { FailureLabel } from "../components/FailureLabel";
import { GuardedButton, RefusalNote } from "../components/GuardedButton";
import { Label, NamespaceLink, PageHeader } from "../components/page";
import { Principal } from "../components/Principal";
import { Prose } from "../components/Prose";
import { Empty, ErrorAlert, LoadMore, Notice, Pending } from "../components/states";
import { Time } from "../components/Time";
import { ValueSummary } from "../components/ValueSummary";
import { Visible } from "../components/Visible";
import { ChangeList } from "../diff/ChangeList";
import { ProposeDialog } from "../diff/ProposeDialog";
import { keyParameter, shownKey } from "../keys";
import { keyTarget } from "../paths";
import { setQuery, urls, useQueryParameters } from "../urls";
import { contentOf } from "../values";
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
  const [rollback, setRollback] = useState<{ to: number; live: number }>();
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
            refusal={refusal}
            onRollBack={
              version === newest || version.deleted || version.erased
                ? undefined
                : () => setRollback({ to: version.version, live: newest.deleted ? 0 : newest.version })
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
      {rollback && <Rollback namespace={namespace} name={key} {...rollback} onClose={() => setRollback(undefined)} />}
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
  refusal: string | undefined;
  onRollBack?: () => void;
  /** Further buttons. */
  children: ReactNode;
}

function VersionRow({ version, refusal, onRollBack, children }: RowProps): ReactNode {
  const { version: number, requestId, approvers, author, reason, publishedBy } = version;
  const hasOtherPublisher = publishedBy !== author && !approvers.includes(publishedBy);
  return (
    <li>
      <div className="grow">
        <div className="row">
          <strong>Version {number}</strong>
          {version.live && !version.failure && <Label tone="success">Live</Label>}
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

interface RollbackProps {
  namespace: string;
  name: string;
  to: number;
  live: number;
  onClose: () => void;
}

function Rollback({ namespace, name: key, to, live, onClose }: RollbackProps): ReactNode {
  const { me } = useLogin();
  const [, navigate] = useLocation();
  const workflow = useNamespace(namespace)?.effective?.workflow;
  const instant = useSingleMutation({
    mutationFn: (comment: string) => rollBack(namespace, key, { toVersion: to, comment: comment || undefined }),
    onSuccess: async (request) => {
      await queryClient.invalidateQueries({ queryKey: ["values"] });
      navigate(request ? urls.request(request) : urls.history(namespace, key));
      onClose();
    },
  });
  const title = `Roll back ${shownKey(key)} to version ${to}`;
  const isPublisher = !useRefusal(namespace, "publisher");
  const offersInstant = isPublisher && workflow?.rollback === "instant" && me.credential !== "kubernetesLogin";
  return (
    <ProposeDialog
      title={title}
      submission={{
        namespace,
        changes: [{ key, operation: "Rollback", toVersion: to, expectedVersion: live }],
        reason: title,
      }}
      onClose={onClose}
      footer={(reason) =>
        offersInstant && (
          <>
            <ErrorAlert error={instant.error} />
            <Button
              variant="default"
              className="danger"
              loading={instant.isPending}
              onClick={() => instant.mutate(reason)}
            >
              Roll back now, without review
            </Button>
          </>
        )
      }
    />
  );
}
