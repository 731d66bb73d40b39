// Saves one part of a namespace's settings, or shows it as YAML if a ConfigNamespace owns them.
import { Button } from "@mantine/core";
import { type ReactNode, useState } from "react";
import { useLocation } from "wouter";

import { useSingleMutation } from "../../api/mutation";
import type { Namespace, Schemas, Warning } from "../../api/types";
import { useGovernsAlone, useLogin } from "../../auth/login";
import { CodeBlock } from "../../components/CodeBlock";
import { Warnings } from "../../components/consequences";
import { useOverlays } from "../../components/overlays";
import { Principal } from "../../components/Principal";
import { ErrorAlert, Notice } from "../../components/states";
import { SettingsChanges } from "../../diff/SettingsChanges";
import { load, save } from "../../storage";
import { urls } from "../../urls";
import { dryRunSettings, putSettings, type Subresource, type Written } from "./api";
import { type Form, formOf } from "./fields";
import { configNamespaceYaml } from "./manifest";
import { SaveDialog } from "./SaveDialog";

interface Props<Input> {
  namespace: Namespace;
  subresource: Subresource;
  /** Tells the unsaved edits of two forms with one subresource apart. */
  name?: string;
  /** The stored settings as the form's fields. */
  stored: Input;
  /** May throw to refuse the input. */
  toBody: (input: Input) => object;
  /** The fields of a ConfigNamespace's spec, if they differ from the body. */
  toSpec?: (input: Input) => object;
  /** `warned` is what the form shows below them, after a save. */
  children: (form: Form<Input>, warned: Warning[] | undefined) => ReactNode;
}

interface Unsaved<Input> {
  input: Input;
  /** What was stored when editing began, as JSON. */
  base: string;
  /** Edits that were shown as YAML are done with once the settings change. */
  isExported?: boolean;
}

type Report = Schemas["SchemaReport"];

export function SettingsForm<Input>(props: Props<Input>): ReactNode {
  const { namespace, subresource, name = subresource, stored, toBody, toSpec = toBody, children } = props;
  const { path, managedBy, updatedBy } = namespace;
  const [, navigate] = useLocation();
  const { announce } = useOverlays();
  const governsAlone = useGovernsAlone();
  const { principal } = useLogin().me;

  const storageName = `settings ${principal} ${path} ${name}`;
  const [unsaved, setUnsaved] = useState(() => load("sessionStorage", storageName) as Unsaved<Input> | undefined);
  const [discarded, setDiscarded] = useState<Unsaved<Input>>();
  const remember = (next?: Unsaved<Input>): void => {
    save("sessionStorage", storageName, next);
    setUnsaved(next);
    setDiscarded(undefined);
  };
  const current = JSON.stringify(stored);
  const input = !unsaved || (unsaved.isExported && unsaved.base !== current) ? stored : unsaved.input;
  const isChanged = JSON.stringify(input) !== current;
  const base = unsaved && isChanged ? unsaved.base : current;

  /** The dry run that the dialog shows. `isNew` if it has replaced another. */
  const [asked, setAsked] = useState<{ report: Report; isNew: boolean }>();
  const showOutcome = (written: Written, report?: Report): void => {
    const own = report?.accessLosses?.find(({ subject }) => subject === principal);
    const waits = "requestId" in written;
    if (own && own.remainingRole !== "admin" && !own.waitsForApproval) {
      const rest = waits ? ` The rest waits for approval in request ${written.requestId}.` : "";
      announce(`Saved. You are no longer an admin of ${path}.${rest}`);
    } else if (waits) {
      navigate(urls.request(written.requestId), { state: written });
    }
  };
  const submit = useSingleMutation({
    mutationFn: async (): Promise<Written | { yaml: string } | null> => {
      if (managedBy) {
        const yaml = configNamespaceYaml(managedBy, toSpec(input));
        remember({ input, base, isExported: true });
        return { yaml };
      }
      const body = toBody(input);
      // The schema's form shows its own dry run. The dialog's is repeated, since an ancestor's roles may have changed.
      const report = subresource === "schema" ? undefined : await dryRunSettings(namespace, subresource, body);
      if ((report?.accessLosses ?? report?.warnings) && JSON.stringify(report) !== JSON.stringify(asked?.report)) {
        setAsked({ report, isNew: asked !== undefined });
        return null;
      }
      const written = await putSettings(namespace, subresource, body);
      remember();
      setAsked(undefined);
      showOutcome(written, report);
      return written;
    },
  });
  const edit = (next: Input): void => {
    submit.reset();
    remember(JSON.stringify(next) === current ? undefined : { input: next, base });
  };
  const discard = (): void => {
    edit(stored);
    setDiscarded(unsaved);
  };
  const isOutdated = base !== current && !submit.isPending;
  const result = submit.data;
  const saved = result && "revision" in result ? result : undefined;

  const obstacles = (
    <>
      {isOutdated && (
        <Notice tone="warning" title="These settings changed while you were editing">
          <SettingsChanges settings={{ before: toBody(JSON.parse(base) as Input), after: toBody(stored) }} />
          <p>
            The last change was by <Principal name={updatedBy} />. Discard your edits, then make them again.
          </p>
        </Notice>
      )}
      <ErrorAlert error={submit.error} />
    </>
  );

  return (
    <form
      className="stack"
      onSubmit={(event) => {
        event.preventDefault();
        submit.mutate();
      }}
    >
      <div className="stack" inert={submit.isPending}>
        {children(formOf(input, edit), saved?.warnings)}
      </div>
      {asked ? (
        <SaveDialog
          path={path}
          report={asked.report}
          disabled={!isChanged || isOutdated}
          loading={submit.isPending}
          onCancel={() => setAsked(undefined)}
          onConfirm={() => submit.mutate()}
        >
          {asked.isNew && <Notice tone="danger" title="Nothing was saved, because this list has changed" />}
          {obstacles}
        </SaveDialog>
      ) : (
        obstacles
      )}
      <div className="row form-actions">
        <Button type="submit" className="go" disabled={!isChanged || isOutdated} loading={submit.isPending}>
          {managedBy ? "Show YAML" : governsAlone ? "Save without review" : "Save"}
        </Button>
        <Button variant="default" disabled={!isChanged || submit.isPending} onClick={discard}>
          Discard edits
        </Button>
        {discarded && (
          <Button variant="default" onClick={() => remember(discarded)}>
            Restore edits
          </Button>
        )}
      </div>
      {result && "yaml" in result && isChanged && (
        <section className="stack tight" aria-label="YAML to commit">
          <p role="status">Replace these fields of the spec in your manifest, keep the others, and commit it.</p>
          <CodeBlock text={result.yaml} />
        </section>
      )}
      {saved && (
        <>
          <Notice tone="success" title="Saved" />
          <Warnings warnings={saved.warnings} except={namespace.effective?.warnings} />
        </>
      )}
    </form>
  );
}
