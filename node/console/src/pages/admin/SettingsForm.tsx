// Saves one part of a namespace's settings, or shows it as YAML if a ConfigNamespace owns them.
import { Button } from "@mantine/core";
import { type ReactNode, useState } from "react";
import { useLocation } from "wouter";

import { useSingleMutation } from "../../api/mutation";
import type { Namespace } from "../../api/types";
import { useGovernsAlone, useLogin } from "../../auth/login";
import { CodeBlock } from "../../components/CodeBlock";
import { Warnings } from "../../components/consequences";
import { Principal } from "../../components/Principal";
import { ErrorAlert, Notice } from "../../components/states";
import { load, save } from "../../storage";
import { urls } from "../../urls";
import { putSettings, type Subresource, type Written } from "./api";
import { type Form, formOf } from "./fields";
import { configNamespaceYaml } from "./manifest";

interface Props<Input> {
  namespace: Namespace;
  subresource: Subresource;
  /** The stored settings as the form's fields. */
  stored: Input;
  /** May throw to refuse the input. */
  toBody: (input: Input) => object;
  /** The fields of a ConfigNamespace's spec, if they differ from the body. */
  toSpec?: (input: Input) => object;
  children: (form: Form<Input>) => ReactNode;
}

interface Unsaved<Input> {
  input: Input;
  /** What was stored when editing began, as JSON. */
  base: string;
  /** Edits that were shown as YAML are done with once the settings change. */
  isExported?: boolean;
}

export function SettingsForm<Input>(props: Props<Input>): ReactNode {
  const { namespace, subresource, stored, toBody, toSpec = toBody, children } = props;
  const { path, managedBy, updatedBy } = namespace;
  const [, navigate] = useLocation();
  const governsAlone = useGovernsAlone();
  const name = `settings ${useLogin().me.principal} ${path} ${subresource}`;
  const [unsaved, setUnsaved] = useState(() => load("sessionStorage", name) as Unsaved<Input> | undefined);
  const remember = (next?: Unsaved<Input>): void => {
    save("sessionStorage", name, next);
    setUnsaved(next);
  };
  const current = JSON.stringify(stored);
  const input = !unsaved || (unsaved.isExported && unsaved.base !== current) ? stored : unsaved.input;
  const isChanged = JSON.stringify(input) !== current;
  const base = unsaved && isChanged ? unsaved.base : current;

  const submit = useSingleMutation({
    mutationFn: async (): Promise<Written | { yaml: string }> => {
      if (managedBy) {
        const yaml = configNamespaceYaml(managedBy, toSpec(input));
        remember({ input, base, isExported: true });
        return { yaml };
      }
      const written = await putSettings(namespace, subresource, toBody(input));
      remember();
      return written;
    },
  });
  const edit = (next: Input): void => {
    submit.reset();
    remember(JSON.stringify(next) === current ? undefined : { input: next, base });
  };
  const isOutdated = base !== current && !submit.isPending;
  const result = submit.data;

  return (
    <form
      className="stack"
      onSubmit={(event) => {
        event.preventDefault();
        submit.mutate(undefined, {
          onSuccess: (written) => {
            if ("requestId" in written) navigate(urls.request(written.requestId), { state: written });
          },
        });
      }}
    >
      <div className="stack" inert={submit.isPending}>
        {children(formOf(input, edit))}
      </div>
      {isOutdated && (
        <Notice tone="warning" title="These settings changed while you were editing">
          <p>
            The last change was by <Principal name={updatedBy} />. Discard your edits to see it, then make them again.
          </p>
        </Notice>
      )}
      <ErrorAlert error={submit.error} />
      <div className="row form-actions">
        <Button type="submit" className="go" disabled={!isChanged || isOutdated} loading={submit.isPending}>
          {managedBy ? "Show YAML" : governsAlone ? "Save without review" : "Save"}
        </Button>
        <Button variant="default" disabled={!isChanged || submit.isPending} onClick={() => edit(stored)}>
          Discard edits
        </Button>
      </div>
      {result && "yaml" in result && isChanged && (
        <section className="stack tight" aria-label="YAML to commit">
          <p role="status">Replace these fields of the spec in your manifest, keep the others, and commit it.</p>
          <CodeBlock text={result.yaml} />
        </section>
      )}
      {result && "revision" in result && (
        <>
          <Notice tone="success" title="Saved" />
          <Warnings warnings={result.warnings} />
        </>
      )}
    </form>
  );
}
