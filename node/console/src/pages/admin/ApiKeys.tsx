import { Button, Checkbox, NativeSelect, TextInput } from "@mantine/core";
import { type ReactNode, useState } from "react";
import { Link } from "wouter";

import { api, dataOf, fresh } from "../../api/client";
import { useSingleMutation } from "../../api/mutation";
import { useNamespaces, usePages } from "../../api/queries";
import type { Namespace, Schemas } from "../../api/types";
import { CodeBlock } from "../../components/CodeBlock";
import { DataTable, Label, NamespaceLink } from "../../components/page";
import { Principal } from "../../components/Principal";
import { ErrorAlert, LoadMore, Notice, Pending } from "../../components/states";
import { Time } from "../../components/Time";
import { isWithin, joinPath } from "../../paths";
import { isAhead } from "../../terms";
import { urls } from "../../urls";
import { issueKey, type KeyScope, revokeKey } from "./api";
import { formOf, options } from "./fields";

const DAY_MS = 86_400_000;
const LIFETIMES = { 7: "In 7 days", 30: "In 30 days", 90: "In 90 days", 365: "In a year", "": "Never" };

function scopeOf(key: Schemas["ApiKeyView"]): { namespace: string; readOnly?: boolean } {
  const scope: KeyScope = key.scope;
  return { ...scope, namespace: scope.namespace ?? "/" };
}

export function ApiKeys({ namespace: { path } }: { namespace: Namespace }): ReactNode {
  const keys = usePages(["governance", "keys", path], async (cursor) => {
    const page = await dataOf(api.GET("/api/v1/keys", { params: { query: { ...fresh(), limit: "1000", cursor } } }));
    return { ...page, items: page.items.filter((key) => isWithin(scopeOf(key).namespace, path)) };
  });
  const revoke = useSingleMutation({ mutationFn: revokeKey });
  return (
    <>
      <IssueForm path={path} />
      <h2>Keys here and below</h2>
      <ErrorAlert error={revoke.error} />
      {!keys.data ? (
        <Pending query={keys} />
      ) : keys.data.length === 0 ? (
        <p className="muted">No key has been issued.</p>
      ) : (
        <DataTable label="API keys" head={["Key", "Scope", "State", "Actions"]}>
          {keys.data.map((key) => (
            <KeyRow key={key.name} apiKey={key} onRevoke={revoke.mutate} />
          ))}
        </DataTable>
      )}
      <LoadMore pages={keys} />
    </>
  );
}

function IssueForm({ path }: { path: string }): ReactNode {
  const { input, set, text, check } = formOf(
    ...useState({ name: "", environment: "prod", days: "90", readOnly: true }),
  );
  const issue = useSingleMutation({
    gcTime: 0,
    mutationFn: () =>
      issueKey({
        name: joinPath(path, input.name).slice(1),
        environment: input.environment,
        expiresAt: input.days ? new Date(Date.now() + Number(input.days) * DAY_MS).toISOString() : undefined,
        scope: { namespace: path === "/" ? undefined : path, readOnly: input.readOnly },
      }),
    onSuccess: () => set({ name: "" }),
  });
  if (issue.data) {
    return (
      <Notice tone="success" title="Copy the key now. It is not shown again.">
        <CodeBlock text={issue.data.key} />
        <p>
          Applications send it in the <code>X-API-Key</code> header. It can do nothing until{" "}
          <code>{issue.data.principal}</code> has a role.
        </p>
        <Button variant="default" size="xs" onClick={issue.reset}>
          I have copied it
        </Button>
      </Notice>
    );
  }
  return (
    <form
      className="stack"
      onSubmit={(event) => {
        event.preventDefault();
        issue.mutate();
      }}
    >
      <p className="muted">
        A key issued here works only in <code>{path}</code> and below, with the roles that you then grant it.
      </p>
      <div className="fields">
        <TextInput label="Name" placeholder="reader" required {...text("name")} />
        <TextInput label="Environment label" required {...text("environment")} />
        <NativeSelect label="Expires" data={options(LIFETIMES)} {...text("days")} />
      </div>
      <Checkbox label="Read-only" {...check("readOnly")} />
      <ErrorAlert error={issue.error} />
      <Button type="submit" className="go" mr="auto" loading={issue.isPending}>
        Issue key
      </Button>
    </form>
  );
}

function KeyRow({ apiKey, onRevoke }: { apiKey: Schemas["ApiKeyView"]; onRevoke: (name: string) => void }): ReactNode {
  const { name, principal, createdBy, createdAt, expiresAt, revokedAt, lastUsedAt } = apiKey;
  const { namespace, readOnly } = scopeOf(apiKey);
  const ended = revokedAt ? "Revoked" : expiresAt && !isAhead(expiresAt) ? "Expired" : undefined;
  const namespaces = useNamespaces().data;
  const isStranded = !ended && namespaces?.every(({ path }) => !isWithin(path, namespace));
  const hasRole = namespaces?.some(({ settings }) =>
    Object.values(settings.governance.roles ?? {}).some((subjects) => subjects.includes(principal)),
  );
  return (
    <tr>
      <td className="wide">
        <span className="key">{name}</span>
        <div className="muted small">
          Issued by <Principal name={createdBy} /> <Time at={createdAt} />
          {lastUsedAt && (
            <>
              , used on this node <Time at={lastUsedAt} />
            </>
          )}
        </div>
      </td>
      <td>
        <NamespaceLink path={namespace} /> {readOnly && <Label>Read-only</Label>}
      </td>
      <td>
        {isStranded ? (
          <>
            <Label tone="warning">No namespace</Label>
            <div className="muted small">
              It reaches nothing now. Revoke it, unless {namespace} will be created again.
            </div>
          </>
        ) : (
          <Label tone={ended ? undefined : "success"}>{ended ?? "Active"}</Label>
        )}
        {!ended && expiresAt && (
          <div className="muted small">
            until <Time at={expiresAt} exact />
          </div>
        )}
      </td>
      <td>
        {!ended && (
          <div className="row">
            {!hasRole && !isStranded && (
              <Link href={urls.settings(namespace, "roles")} state={{ grant: principal }}>
                Grant a role
              </Link>
            )}
            <Button
              variant="default"
              size="xs"
              className="danger"
              aria-label={`Revoke ${name}`}
              onClick={() => {
                const effect = "Its next request is refused, and its open streams get no more changes.";
                if (confirm(`Revoke ${name}? ${effect} Its name cannot be used again.`)) onRevoke(name);
              }}
            >
              Revoke
            </Button>
          </div>
        )}
      </td>
    </tr>
  );
}
