import { Button, Checkbox, TextInput } from "@mantine/core";
import { DownloadIcon, LogIcon, ShieldCheckIcon } from "@primer/octicons-react";
import type { ReactNode } from "react";
import { Link } from "wouter";

import { readAudit } from "../api/audit";
import { api, dataOf, hasStatus } from "../api/client";
import { useSingleMutation } from "../api/mutation";
import { allPages, MAX_PAGE, usePages } from "../api/queries";
import type { Schemas } from "../api/types";
import { useLogin } from "../auth/login";
import { shellCommand } from "../commands";
import { CodeBlock } from "../components/CodeBlock";
import { DataTable, Label, NamespaceLink, NamespaceSelect, PageHeader } from "../components/page";
import { Principal } from "../components/Principal";
import { PullRequestLink } from "../components/PullRequestLink";
import { RequestLink } from "../components/RequestLink";
import { Empty, ErrorAlert, LoadMore, Notice, Pending } from "../components/states";
import { Moment } from "../components/Time";
import { KeyText, Message, Visible } from "../components/Visible";
import { settingsSummary } from "../diff/settings";
import { SettingsChanges } from "../diff/SettingsChanges";
import { download, exportName, toCsv } from "../download";
import { keyParameter, shownKey } from "../keys";
import { isWithin, namespaceTarget } from "../paths";
import { count, localTime, OPERATOR } from "../text";
import { plainLoosening } from "../title";
import { setQuery, urls, useQueryParameters } from "../urls";

const FILTERS = [
  { name: "actor", label: "Actor", placeholder: "Name, as shown below" },
  { name: "action", label: "Action", list: "audit-actions" },
  { name: "kind", label: "Kind", placeholder: "Such as rollout.failed" },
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
  "request.commented": undefined,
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

/** Why no second person approved an event. A newer node's reason is shown as it is. */
const EXCEPTIONS: Record<string, string> = {
  "direct-write": "Written without a request",
  "unreviewed-request": "The request needed no approval",
  "unreviewed-deploy": "Deployed without review",
  "instant-rollback": "Rolled back by one person",
  undo: "Undone by one person",
  "automatic-rollback": "Taken back after a failed rollout",
  "standby-activation": "Standby change activated by one person",
  "unreviewed-expiry": "An unreviewed temporary change ended",
  "rollout-decision": "Rollout decided by one person",
  "unreviewed-settings": "Settings changed without a request",
  restore: "Restored from a backup or volume",
  "configmap-paused": "ConfigMap paused",
  "configmap-unpaused": "ConfigMap unpaused",
  "hand-edit": "ConfigMap edited by hand",
};

/** Kinds that are always exceptions, and get those words in every list. */
const EXCEPTION_OF_KIND: Record<string, string> = {
  "configmap.paused": "configmap-paused",
  "configmap.unpaused": "configmap-unpaused",
  "configmap.edited": "hand-edit",
};

/** The address has UTC, so that a link means the same to everyone; the field has local time. */
function applyFilters(form: HTMLFormElement): void {
  const data = new FormData(form);
  const entries = FILTERS.map(({ name, type }): [string, string] => {
    const value = (data.get(name) as string).trim();
    if (type && value) return [name, new Date(value).toISOString()];
    return [name, value];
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

/** The nodes record each verified pull request as an approval, even one that nobody approved. */
function actorsOf({ actor, workflow }: Schemas["AuditEvent"]): string[] {
  const approvals = workflow?.pullRequest?.approvals ?? [];
  return (approvals.length > 0 ? approvals : [actor]).map(({ principal }) => principal);
}

const CSV_COLUMNS: Record<string, (event: Schemas["AuditEvent"]) => string | number | null | undefined> = {
  Time: ({ time }) => time,
  Action: ({ action }) => action,
  Actor: (event) => actorsOf(event).join(", "),
  Address: ({ actor }) => actor.ip,
  Namespace: ({ resource }) => resource.namespace,
  Key: ({ resource }) => resource.key && shownKey(resource.key),
  Version: ({ change }) => change?.newVersion,
  Request: ({ workflow }) => workflow?.requestId,
  Comment: ({ comment }) => comment,
  Event: ({ id }) => id,
  Settings: ({ settings }) => settingsSummary(settings),
  Kind: ({ detail }) => detail?.kind,
  Text: ({ detail }) => detail?.text,
};

/** The nodes give the reason only in a list of exceptions. Elsewhere an empty cell would deny that there is one. */
const EXCEPTION_COLUMNS: typeof CSV_COLUMNS = { ...CSV_COLUMNS, Exception: ({ detail }) => detail?.exception };

export function AuditPage(): ReactNode {
  const { me } = useLogin();
  const parameters = useQueryParameters();
  const namespace = parameters.get("namespace") ?? me.roles[0]?.namespace ?? "/";
  const names = [...FILTERS.map(({ name }) => name), "exceptions"];
  const filter = Object.fromEntries(names.map((name) => [name, parameters.get(name) ?? undefined]));
  const onlyExceptions = filter.exceptions === "true";
  const path = { path: namespaceTarget(namespace) };
  const read = (limit: string, cursor?: string): Promise<Schemas["AuditPage"]> =>
    readAudit(namespace, { ...filter, key: keyParameter(parameters), values: "true", limit, cursor });
  const events = usePages(["workflow", "audit", namespace, filter], (cursor) => read("50", cursor));
  const fileName = exportName(onlyExceptions ? "audit-exceptions" : "audit", namespace, filter);
  const exportingCsv = useSingleMutation({
    mutationFn: async () => {
      const all = await allPages((cursor) => read(MAX_PAGE, cursor));
      const columns = onlyExceptions ? EXCEPTION_COLUMNS : CSV_COLUMNS;
      const rows = all.map((event) => Object.values(columns).map((cell) => String(cell(event) ?? "")));
      download(`${fileName}.csv`, toCsv([Object.keys(columns), ...rows]));
    },
  });
  const verification = useSingleMutation({ mutationFn: verifyChain });
  const exporting = useSingleMutation({
    mutationFn: async () => {
      const params = {
        path,
        query: { ...filter, key: keyParameter(parameters) },
        header: { Accept: "application/x-ndjson" },
      };
      const exported = await dataOf(api.GET("/api/v1/audit/{path}", { params, parseAs: "blob" }));
      download(`${fileName}.jsonl`, exported);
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
              title="As JSON Lines, for verification"
              loading={exporting.isPending}
              onClick={() => exporting.mutate()}
            >
              Export hash chain
            </Button>
            <Button
              variant="default"
              leftSection={<DownloadIcon />}
              loading={exportingCsv.isPending}
              onClick={() => exportingCsv.mutate()}
            >
              Export CSV
            </Button>
          </>
        }
      >
        <span>
          For authors, approvers, and old and new values, see{" "}
          <Link href={urls.activity(namespace, { range: "all", from: filter.from, to: filter.to })}>
            the activity feed
          </Link>
          .
        </span>
      </PageHeader>
      <Verification fileName={fileName} result={verification.data} error={verification.error} />
      <ErrorAlert error={exporting.error ?? exportingCsv.error} />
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
        <Checkbox
          className="whole"
          label="Only exceptions: changes that no second person approved"
          checked={onlyExceptions}
          onChange={(event) => setQuery({ exceptions: event.target.checked ? "true" : null })}
        />
      </form>
      {!events.data ? (
        <Pending query={events} />
      ) : events.data.length === 0 ? (
        <Empty icon={LogIcon} title="No events match" />
      ) : (
        <DataTable label="Events" head={["Time", "Kind", "Actor", "Resource", "Details"]}>
          {events.data.map((event) => (
            <EventRow key={event.id} event={event} isInherited={!isWithin(event.resource.namespace, namespace)} />
          ))}
        </DataTable>
      )}
      <LoadMore pages={events} />
    </div>
  );
}

function Verification(props: { fileName: string; result?: Schemas["AuditVerifyView"]; error: unknown }): ReactNode {
  const { fileName, result, error } = props;
  if (hasStatus(error, 403, 404)) {
    return (
      <Notice tone="info" title="Only admins of / can have a node verify its chain">
        <p>You can export the log and verify it yourself:</p>
        <CodeBlock text={shellCommand(["confman-node", "audit", "verify", `${fileName}.jsonl`])} />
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
      <p>
        Save this event count and hash outside Confman. Pass it to <code>confman-node audit verify --head</code> with a
        later export to prove that the log was not rewritten.
      </p>
      <CodeBlock text={`${result.head.count}:${result.head.hash}`} />
    </Notice>
  );
}

/** The nodes' own sentences are shown whole, since they say more than the detail does. */
function commentOf({ comment, detail }: Schemas["AuditEvent"]): string | null | undefined {
  if (detail?.kind === "request.commented" || detail?.kind === "request.withdrawn") return detail.text ?? comment;
  const note = detail?.note;
  if (!note) return comment;
  return detail.kind === "request.submitted" ? plainLoosening(note) : comment?.replace(note, shownKey);
}

function EventRow({ event, isInherited }: { event: Schemas["AuditEvent"]; isInherited: boolean }): ReactNode {
  const { action, actor, resource, change, workflow, detail } = event;
  const comment = commentOf(event);
  const pull = workflow?.pullRequest;
  const exception = detail?.exception ?? EXCEPTION_OF_KIND[detail?.kind ?? ""];
  return (
    <tr>
      <td className="nowrap muted" title={event.id}>
        <Moment at={event.time} />
      </td>
      <td>
        <Label tone={ACTIONS[action]}>{detail?.kind ?? action}</Label>
      </td>
      <td className="nowrap">
        {actorsOf(event).map((principal) => (
          <div key={principal}>
            <Principal name={principal} avatar />
          </div>
        ))}
        {actor.ip && <div className="muted small">{actor.ip}</div>}
      </td>
      <td className="nowrap">
        <NamespaceLink path={resource.namespace} /> {isInherited && <Label tone="info">Inherited</Label>}
        {resource.key && (
          <div className="prose">
            <Link className="key" href={urls.history(resource.namespace, resource.key)}>
              <KeyText name={resource.key} />
            </Link>
          </div>
        )}
      </td>
      <td className="wide">
        <div className="row">
          {exception && <Label tone="warning">{EXCEPTIONS[exception] ?? exception}</Label>}
          {workflow && <RequestLink id={workflow.requestId} />}
          {change?.newVersion != null && <span className="muted">version {change.newVersion}</span>}
          {detail?.kind === "erasure.started" && <span>started the erasure</span>}
          {pull && (
            <span>
              {pull.approvals.length > 0 ? "approved in" : "no approval counts in"} pull request{" "}
              <PullRequestLink pull={pull} />
            </span>
          )}
          {comment && (
            <span>{actor.principal === OPERATOR ? <Message text={comment} /> : <Visible text={comment} />}</span>
          )}
        </div>
        {event.settings &&
          (action === "namespace.updated" || !action.startsWith("namespace.") ? (
            <SettingsChanges settings={event.settings} isBrief />
          ) : (
            <details>
              <summary>Its settings</summary>
              <SettingsChanges settings={event.settings} isBrief />
            </details>
          ))}
      </td>
    </tr>
  );
}
