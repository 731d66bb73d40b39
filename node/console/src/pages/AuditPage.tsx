import { Button, TextInput } from "@mantine/core";
import { DownloadIcon, LogIcon, ShieldCheckIcon } from "@primer/octicons-react";
import { useMutation } from "@tanstack/react-query";
import type { ReactNode } from "react";
import { Link } from "wouter";

import { api, dataOf, fresh, hasStatus } from "../api/client";
import { usePages } from "../api/queries";
import type { Schemas } from "../api/types";
import { useLogin } from "../auth/login";
import { CodeBlock } from "../components/CodeBlock";
import { DataTable, Label, NamespaceLink, NamespaceSelect, PageHeader } from "../components/page";
import { Principal } from "../components/Principal";
import { PullRequestLink } from "../components/PullRequestLink";
import { Empty, ErrorAlert, LoadMore, Notice, Pending } from "../components/states";
import { Time } from "../components/Time";
import { Visible } from "../components/Visible";
import { isWithin, namespaceTarget } from "../paths";
import { count, localTime } from "../text";
import { setQuery, urls, useQueryParameters } from "../urls";

const FILTERS = [
  { name: "actor", label: "Actor", placeholder: "user:ada" },
  { name: "action", label: "Action", list: "audit-actions" },
  { name: "key", label: "Key" },
  { name: "request", label: "Request" },
  { name: "from", label: "From", type: "datetime-local" },
  { name: "to", label: "Before", type: "datetime-local" },
];

/** The most common actions, as suggestions, with the colour of each. */
const ACTIONS: Record<string, string | undefined> = {
  "config.published": "done",
  "config.unreviewed": "warning",
  "config.rolled-back": "warning",
  "request.submitted": "success",
  "request.approved": "info",
  "request.rejected": "danger",
  "request.withdrawn": undefined,
  "request.superseded": undefined,
  "draft.updated": undefined,
  "namespace.created": undefined,
  "namespace.updated": undefined,
  "namespace.deleted": "danger",
  "identity.updated": "warning",
  "api-key.issued": undefined,
  "api-key.revoked": undefined,
};

/** The address has UTC, so that a link means the same to everyone; the field has local time. */
function applyFilters(form: HTMLFormElement): void {
  const data = new FormData(form);
  const entries = FILTERS.map(({ name, type }): [string, string] => {
    const value = (data.get(name) as string).trim();
    if (type && value) return [name, new Date(value).toISOString()];
    return [name, name === "actor" && value && !value.includes(":") ? `user:${value}` : value];
  });
  setQuery(Object.fromEntries(entries));
}

async function verifyChain(): Promise<Schemas["AuditVerifyView"]> {
  let result: Schemas["AuditVerifyView"] | undefined;
  do {
    const query = { cursor: result?.nextCursor ?? undefined };
    result = await dataOf(api.GET("/api/v1/audit:verify", { params: { query } }));
  } while (result.ok && !result.complete);
  return result;
}

function download(name: string, content: Blob): void {
  const href = URL.createObjectURL(content);
  Object.assign(document.createElement("a"), { href, download: name }).click();
  setTimeout(() => URL.revokeObjectURL(href), 60_000);
}

export function AuditPage(): ReactNode {
  const { me } = useLogin();
  const parameters = useQueryParameters();
  const namespace = parameters.get("namespace") ?? me.roles[0]?.namespace ?? "/";
  const filter = Object.fromEntries(FILTERS.map(({ name }) => [name, parameters.get(name) ?? undefined]));
  const path = { path: namespaceTarget(namespace) };
  const events = usePages(["workflow", "audit", namespace, filter], async (cursor) => {
    const params = { path, query: { ...fresh(), ...filter, limit: "50", cursor } };
    return (await dataOf(api.GET("/api/v1/audit/{path}", { params }))) as Schemas["AuditPage"];
  });
  const verification = useMutation({ mutationFn: verifyChain });
  const exporting = useMutation({
    mutationFn: async () => {
      const params = { path, query: filter, header: { Accept: "application/x-ndjson" } };
      download("audit.jsonl", await dataOf(api.GET("/api/v1/audit/{path}", { params, parseAs: "blob" })));
    },
  });

  return (
    <div className="stack">
      <PageHeader
        title="Audit log"
        actions={
          <>
            <Button
              variant="default"
              leftSection={<ShieldCheckIcon />}
              loading={verification.isPending}
              onClick={() => verification.mutate()}
            >
              Verify
            </Button>
            <Button
              variant="default"
              leftSection={<DownloadIcon />}
              loading={exporting.isPending}
              onClick={() => exporting.mutate()}
            >
              Export
            </Button>
          </>
        }
      />
      <Verification result={verification.data} error={verification.error} />
      <ErrorAlert error={exporting.error} />
      <form
        className="panel padded subtle filters"
        onSubmit={(event) => {
          event.preventDefault();
          applyFilters(event.currentTarget);
        }}
      >
        <NamespaceSelect
          label="Namespace"
          none="Default"
          value={namespace}
          onChange={(value) => setQuery({ namespace: value })}
        />
        {FILTERS.map((field) => {
          const value = filter[field.name] ?? "";
          return <TextInput key={field.name + value} {...field} defaultValue={field.type ? localTime(value) : value} />;
        })}
        <datalist id="audit-actions">
          {Object.keys(ACTIONS).map((action) => (
            <option key={action} value={action} />
          ))}
        </datalist>
        <div className="row fill">
          <Button type="submit">Filter</Button>
          <Button component={Link} href={urls.audit({ namespace })} variant="default">
            Clear
          </Button>
        </div>
      </form>
      {!events.data ? (
        <Pending query={events} />
      ) : events.data.length === 0 ? (
        <Empty icon={LogIcon} title="No events match" />
      ) : (
        <DataTable label="Events" head={["Time", "Action", "Actor", "Resource", "Details"]}>
          {events.data.map((event) => (
            <EventRow key={event.id} event={event} isInherited={!isWithin(event.resource.namespace, namespace)} />
          ))}
        </DataTable>
      )}
      <LoadMore pages={events} />
    </div>
  );
}

function Verification({ result, error }: { result?: Schemas["AuditVerifyView"]; error: unknown }): ReactNode {
  if (hasStatus(error, 403, 404)) {
    return (
      <Notice tone="info" title="Only admins of / can have a node verify its chain">
        <p>You can export the log and verify it yourself:</p>
        <CodeBlock text="confman-node audit verify audit.jsonl" />
      </Notice>
    );
  }
  if (!result) return <ErrorAlert error={error} />;
  if (!result.ok) {
    return (
      <Notice
        tone="danger"
        title={`The hash chain is broken${result.broken?.event ? ` at ${result.broken.event}` : ""}`}
      >
        <p>{result.broken?.detail}</p>
      </Notice>
    );
  }
  return (
    <Notice tone="success" title={`The hash chain is intact: ${count(result.count, "event")}`}>
      <p>Keep its head somewhere else. It lets you prove later that nobody rewrote the whole log.</p>
      <CodeBlock text={`${result.head.count}:${result.head.hash}`} />
    </Notice>
  );
}

function EventRow({ event, isInherited }: { event: Schemas["AuditEvent"]; isInherited: boolean }): ReactNode {
  const { action, actor, resource, change, workflow, comment } = event;
  // The nodes record each verified pull request as an approval, even one that nobody approved.
  const pull = workflow?.pullRequest;
  const actors = pull?.approvals.length ? pull.approvals : [actor];
  return (
    <tr>
      <td className="nowrap muted" title={event.id}>
        <Time at={event.time} exact />
      </td>
      <td>
        <Label tone={ACTIONS[action]}>{action}</Label>
      </td>
      <td className="nowrap">
        {actors.map(({ principal }) => (
          <div key={principal}>
            <Principal name={principal} avatar />
          </div>
        ))}
        {actor.ip && <div className="muted small">{actor.ip}</div>}
      </td>
      <td className="wide">
        <NamespaceLink path={resource.namespace} />{" "}
        {resource.key && (
          <Link className="key" href={urls.history(resource.namespace, resource.key)}>
            <Visible text={resource.key} />
          </Link>
        )}{" "}
        {isInherited && <Label tone="info">Inherited</Label>}
      </td>
      <td className="wide">
        <div className="row">
          {workflow && <Link href={urls.request(workflow.requestId)}>{workflow.requestId.slice(0, 13)}</Link>}
          {change?.newVersion != null && <span className="muted">version {change.newVersion}</span>}
          {pull && (
            <span>
              {pull.approvals.length > 0 ? "approved in" : "no approval counts in"} pull request{" "}
              <PullRequestLink pull={pull} />
            </span>
          )}
          {comment && (
            <span>
              <Visible text={comment} />
            </span>
          )}
        </div>
      </td>
    </tr>
  );
}
