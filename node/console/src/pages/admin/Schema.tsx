import { NativeSelect, TextInput } from "@mantine/core";
import { useDebouncedValue } from "@mantine/hooks";
import { useQuery } from "@tanstack/react-query";
import type { ReactNode } from "react";
import { Link } from "wouter";

import type { Namespace, Schemas, Violation, Warning } from "../../api/types";
import { jsonError, TYPING_PAUSE_MS } from "../../api/writes";
import { useIsAdmin, useLooseningEffect } from "../../auth/login";
import { Warnings } from "../../components/consequences";
import { CodeEditor } from "../../components/LazyEditor";
import { InputError, Notice, Pending, Violations } from "../../components/states";
import { count } from "../../text";
import { urls } from "../../urls";
import { indentJson } from "../../values";
import { dryRunSchema } from "./api";
import { options } from "./fields";
import { SettingsForm } from "./SettingsForm";

const SOURCES = { none: "No schema of its own", inline: "Written here", stored: "A stored schema" };
const TEMPLATE = '{"type": "object", "properties": {}}';

type Input = Record<"source" | "json" | "path" | "revision", string> & {
  /** The stored reference, which may have members without a field. */
  reference?: Schemas["SchemaReference"];
};

function inputOf(binding?: Schemas["SchemaBinding"] | null): Input {
  const inline = binding && "inline" in binding ? binding.inline : undefined;
  const stored = binding && "stored" in binding ? binding.stored : undefined;
  return {
    source: Object.keys(binding ?? {})[0] ?? "none",
    json: inline?.includes("\n") ? inline : indentJson(inline ?? TEMPLATE),
    path: stored?.path ?? "",
    revision: String(stored?.revision ?? 1),
    reference: stored,
  };
}

function bindingOf({ source, json, path, revision, reference }: Input): Schemas["SchemaBinding"] {
  if (source === "stored") return { stored: { ...reference, path, revision: Number(revision) } };
  const error = jsonError(json.trim());
  if (error) throw new InputError("This schema is not valid", `It is not JSON: ${error}`);
  return { inline: json };
}

function toBody(input: Input): { schema: Schemas["SchemaBinding"] | null } {
  return { schema: input.source === "none" ? null : bindingOf(input) };
}

function toSpec(input: Input): object {
  const { schema } = toBody(input);
  return { schema: schema && "stored" in schema ? { ref: schema.stored } : schema };
}

export function Schema({ namespace }: { namespace: Namespace }): ReactNode {
  const looseningEffect = useLooseningEffect();
  const isAdmin = useIsAdmin(namespace);
  const stored = inputOf(namespace.settings.governance.schema);
  return (
    <SettingsForm namespace={namespace} subresource="schema" stored={stored} toBody={toBody} toSpec={toSpec}>
      {({ input, set, text }, warned) => (
        <>
          <p className="muted">
            A JSON Schema with one property for each key. Inherited schemas also apply. Replacing or removing a schema{" "}
            {looseningEffect}.
          </p>
          <div className="fields">
            <NativeSelect label="Source" data={options(SOURCES, input.source)} {...text("source")} />
            {input.source === "stored" && (
              <>
                <TextInput label="Path under /api/v1/schemas" placeholder={namespace.path} required {...text("path")} />
                <TextInput label="Revision" type="number" min={1} required {...text("revision")} />
              </>
            )}
          </div>
          {input.source === "inline" && (
            <CodeEditor
              label="JSON Schema"
              value={input.json}
              isJson
              autoFocus={false}
              onChange={(json) => {
                // The editor also reports the stored text that replaces the typed one after a save.
                if (json !== input.json) set({ json });
              }}
            />
          )}
          {isAdmin && (input.source === "inline" || (input.source === "stored" && input.path)) && (
            <section className="stack tight" aria-label="Dry run">
              <h2>Dry run</h2>
              <DryRun path={namespace.path} input={input} warned={warned} />
            </section>
          )}
        </>
      )}
    </SettingsForm>
  );
}

function DryRun({ path, input, warned }: { path: string; input: Input; warned?: Warning[] }): ReactNode {
  const typed = JSON.stringify(input);
  const [settled] = useDebouncedValue(typed, TYPING_PAUSE_MS);
  const query = useQuery({
    queryKey: ["values", path, "schema-dry-run", typed],
    enabled: typed === settled,
    gcTime: 0,
    retry: false,
    queryFn: () => dryRunSchema(path, bindingOf(input)),
  });
  if (!query.data) return <Pending query={query} />;
  const { live, requests, warnings = [] } = query.data;
  const list = (violations: unknown[]): ReactNode => <Violations violations={violations as Violation[]} />;
  return (
    <>
      <Warnings warnings={warnings} except={warned} />
      {live.length + requests.length + warnings.length === 0 && (
        <Notice tone="success" title="Live values and open requests match" />
      )}
      {live.length > 0 && (
        <Notice tone="warning" title={`${count(live.length, "violation")} in live values, which stay live`}>
          {list(live)}
        </Notice>
      )}
      {requests.map(({ id, violations }) => (
        <Notice
          key={id}
          tone="warning"
          title={
            <>
              Request <Link href={urls.request(id)}>{id}</Link> could no longer be published
            </>
          }
        >
          {list(violations)}
        </Notice>
      ))}
    </>
  );
}
