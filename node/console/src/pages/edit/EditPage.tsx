import { Button, FileButton, TextInput } from "@mantine/core";
import { useDebouncedValue } from "@mantine/hooks";
import { LockIcon, PlusIcon, UploadIcon } from "@primer/octicons-react";
import { type ReactNode, type SyntheticEvent, useEffect, useEffectEvent, useMemo, useRef, useState } from "react";
import { flushSync } from "react-dom";

import { ApiError, hasStatus } from "../../api/client";
import { cachedDrafts } from "../../api/drafts";
import { useConfigSets, useNamespaces, usePermanentValues, useValues } from "../../api/queries";
import { useIsReread } from "../../api/reread";
import type {
  ConfigSet,
  Draft,
  EffectiveValue,
  KeyChange,
  PublishRequest,
  Submission,
  Violation,
} from "../../api/types";
import { TYPING_PAUSE_MS, useDryRun } from "../../api/writes";
import { useLogin, useRefusal } from "../../auth/login";
import { configSetYaml } from "../../commands";
import { CodeBlock } from "../../components/CodeBlock";
import { useFileDrop, useHandedFile } from "../../components/fileDrop";
import { FreezeNotice } from "../../components/FreezeNotice";
import { RefusalNote } from "../../components/GuardedButton";
import { onDemand } from "../../components/onDemand";
import { useOpenRequests } from "../../components/OpenRequests";
import { NamespaceLink, PageHeader, SearchInput, TabLinks } from "../../components/page";
import { useHints } from "../../components/SchemaHint";
import { ShowMore } from "../../components/ShowMore";
import { Empty, ErrorAlert, Loading, Notice, Pending } from "../../components/states";
import { secretKeys, SubmitForm } from "../../components/SubmitForm";
import { Visible } from "../../components/Visible";
import { ChangeList } from "../../diff/ChangeList";
import { changesOf } from "../../diff/changes";
import {
  changeOf,
  confirmReplacing,
  type Edit,
  editOf,
  editOfChange,
  editOfDraft,
  incompleteness,
  NOTHING_UNSENT,
  patched,
  type UnsentState,
  useUnsent,
  withEdits,
  withoutSent,
} from "../../edits";
import {
  keyMatches,
  keyOfPointer,
  keyParameter,
  looksLikePath,
  pointerOf,
  shownKey,
  shownKeys,
  storedKey,
} from "../../keys";
import { NO_TERMS, type Terms, termsOf } from "../../terms";
import { count } from "../../text";
import { setQuery, urls, useQueryParameters } from "../../urls";
import { AmendNotice, useAmendLink } from "./amending";
import { DiscardAll } from "./DiscardAll";
import { DiscardedEdits } from "./DiscardedEdits";
import { EditCard } from "./EditCard";
import type { Hint } from "./hints";
import { KeyPicker } from "./KeyPicker";
import { OtherDrafts } from "./OtherDrafts";
import { useDraftWrites } from "./useDraftWrites";

const ImportDialog = onDemand("import", async () => (await import("./ImportDialog")).ImportDialog);

const FIRST_EDITS = 20;
const MAX_NAMED_KEYS = 5;
const MAX_SUGGESTIONS = 50;

export function EditPage({ namespace }: { namespace: string }): ReactNode {
  const values = useValues(namespace);
  const permanentValues = usePermanentValues(namespace);
  const state = useUnsent(namespace);
  const namespaces = useNamespaces();
  const schemas = useHints(namespace);
  const refusal = useRefusal(namespace, "editor");
  // An edit keeps the value, version, draft and type with which it began.
  const isCurrent = [
    useIsReread(values),
    useIsReread(permanentValues),
    useIsReread(state.drafts),
    useIsReread(namespaces),
  ].every(Boolean);
  // The schemas are read again after each change of settings. Meanwhile the editor must stay, with what is typed in it.
  const [hints, setHints] = useState<Map<string, Hint>>();
  if (isCurrent && !schemas.isPending && schemas.hints !== hints) setHints(schemas.hints);
  const live = useMemo(() => new Map(values.data?.items.map((value) => [value.key, value])), [values.data]);
  const permanent = useMemo(
    () => new Map(permanentValues.data?.items.map((value) => [value.key, value])),
    [permanentValues.data],
  );
  if (hasStatus(values.error, 400, 404)) {
    return <Empty title="Namespace not found">It does not exist, or you have no role in it.</Empty>;
  }
  if (refusal) {
    return (
      <Empty icon={LockIcon} title="You cannot edit or import here">
        <RefusalNote refusal={refusal} namespace={namespace} />
      </Empty>
    );
  }
  if (!state.isLoaded || !hints)
    return <Pending query={[values, permanentValues, namespaces].find(({ error }) => error) ?? state.drafts} />;
  return <Editor namespace={namespace} live={live} permanent={permanent} hints={hints} state={state} />;
}

interface EditorProps {
  namespace: string;
  live: Map<string, EffectiveValue>;
  permanent: Map<string, EffectiveValue>;
  hints: Map<string, Hint>;
  state: UnsentState;
}

function Editor({ namespace, live, permanent, hints, state }: EditorProps): ReactNode {
  const { config, me } = useLogin();
  const parameters = useQueryParameters();
  const { unsent, update, versionOf } = state;
  const { edits, reason, terms = NO_TERMS, amends, expectedRevision, isUnsaved } = unsent;
  const drafts = new Map(
    [...(state.drafts.data ?? [])].filter(([, { submittedIn }]) => !submittedIn || submittedIn === amends),
  );
  const amending = useAmendLink(namespace, state);
  const { save, remove, prepare } = useDraftWrites(namespace, state);
  const openRequests = useOpenRequests(namespace, amends);
  const configSets = useConfigSets(namespace, config.mode === "kubectl");
  const [focused, setFocused] = useState<string>();
  // Another file may have the same name, so each gets a number.
  const [imported, setImported] = useState<{ file: File; number: number }>();
  const setFile = (file: File | null): void =>
    setImported(file ? { file, number: (imported?.number ?? 0) + 1 } : undefined);
  const [discarded, setDiscarded] = useState<Edit[]>([]);
  const [search, setSearch] = useState("");
  const [shown, setShown] = useState(FIRST_EDITS);
  const isDragging = useFileDrop(setFile);
  useHandedFile(namespace, setFile);

  const submission = useMemo((): Submission | undefined => {
    const changes = edits.filter((edit) => !incompleteness(edit)).map(changeOf);
    return changes.length > 0 ? { namespace, changes, amends, expectedRevision, ...termsOf(terms) } : undefined;
  }, [namespace, edits, amends, expectedRevision, terms]);
  const [settled] = useDebouncedValue(submission, TYPING_PAUSE_MS);
  const dryRun = useDryRun(settled);
  const preview = useMemo(() => dryRun.data && changesOf(dryRun.data), [dryRun.data]);
  const violations = violationsByKey(submission && dryRun.error);
  const effective = new Map(dryRun.data?.review?.effective?.map((change) => [change.key, change]));

  const isSecret = (key: string): boolean =>
    live.get(key)?.sensitive === true || permanent.get(key)?.sensitive === true || hints.get(key)?.isSecret === true;
  // The two lists are read separately. A live value that is permanent is preferred, since it matches `versionOf`.
  const startOf = (key: string): EffectiveValue | undefined => {
    const value = live.get(key);
    return value?.origin === namespace && !value.expiresAt ? value : permanent.get(key);
  };
  const add = (key: string): void => {
    const hint = hints.get(key);
    const format = hint?.isSecretRef ? "secretRef" : hint?.isJson ? "json" : "text";
    const start = startOf(key);
    const begun = editOf(key, start, versionOf(key));
    const edit: Edit = { ...begun, format: start ? begun.format : format, isSecret: isSecret(key) };
    update((current) => withEdits(current, [current.edits.find((each) => each.key === key) ?? edit]));
    setFocused(shownKey(key));
    setSearch("");
  };
  // The editor loads late. If the user has moved on by then, it must not catch what is typed into another field.
  // A masked field that replaces the editor in use must get the focus, though.
  const keepFocus = ({ target }: SyntheticEvent): void =>
    setFocused((target as HTMLElement).closest<HTMLElement>("[data-edited-key]")?.dataset.editedKey);
  const addImported = (changes: KeyChange[]): void => {
    const added = changes.map((each) => ({ ...editOfChange(each, versionOf(each.key)), isSecret: isSecret(each.key) }));
    if (!confirmReplacing(edits, added)) return;
    update((current) => withEdits(current, added));
    setFile(null);
  };
  const setEdits = (change: (current: Edit[]) => Edit[]): void =>
    update((current) => ({ ...current, edits: change(current.edits) }));
  const include = (chosen: Draft[]): void => {
    const added = chosen.map((draft) => editOfDraft(draft, live.get(draft.key)));
    update((current) => withEdits(current, added));
  };
  const discard = (edit: Edit): void => {
    const { key } = edit;
    update((current) => ({
      ...current,
      edits: current.edits.filter((each) => each.key !== key),
      leftOut: drafts.has(key) ? [...(current.leftOut ?? []), key] : current.leftOut,
    }));
    // A saved edit is listed among the other drafts.
    if (!edit.isSaved) setDiscarded([edit, ...discarded.filter((each) => each.key !== key)]);
  };
  const restore = (edit: Edit): void => {
    if (!confirmReplacing(edits, [edit])) return;
    update((current) => withEdits(current, [edit]));
    setDiscarded(discarded.filter((each) => each !== edit));
    setFocused(shownKey(edit.key));
  };
  const ownDrafts = edits
    .flatMap(({ key }) => drafts.get(key) ?? [])
    .filter(({ updatedBy, submittedIn }) => updatedBy === me.principal && !submittedIn);
  const discardAll = (): void => {
    remove.mutate(ownDrafts);
    setDiscarded([]);
    update(({ leftOut }) => ({ ...NOTHING_UNSENT, leftOut }));
  };
  const clearSubmitted = ({ changes = [] }: Submission, request: PublishRequest): void => {
    // Publishing deletes only the drafts that change something.
    const unchanged = new Set(request.changes?.filter((change) => change.unchanged).map(({ key }) => key));
    const spent = edits.filter(({ key, draft }) => draft && unchanged.has(key));
    if (spent.length > 0) remove.mutate(spent.flatMap(({ key }) => cachedDrafts(namespace)?.get(key) ?? []));
    update((current) => withoutSent(current, changes));
  };

  const linkedKey = keyParameter(parameters);
  const addLinked = useEffectEvent(add);
  useEffect(() => {
    if (!linkedKey) return;
    addLinked(linkedKey);
    setQuery({ key: null });
  }, [linkedKey]);

  // The node also knows the secrets of schemas that this login cannot read.
  const maskSecrets = useEffectEvent((secrets: Set<string>) => {
    const isExposed = (edit: Edit): boolean => secrets.has(edit.key) && !edit.isSecret;
    if (edits.some(isExposed)) setEdits((all) => all.map((it) => (isExposed(it) ? { ...it, isSecret: true } : it)));
  });
  useEffect(() => maskSecrets(secretKeys(dryRun.data)), [dryRun.data]);
  useEffect(() => maskSecrets(refusedSecrets(dryRun.error)), [dryRun.error]);

  const isPreview = parameters.get("tab") === "preview";
  const matching = edits.length > FIRST_EDITS ? edits.filter(({ key }) => keyMatches(key, search)) : edits;
  // An invalid edit is shown wherever it is in the list, and stays while it is being fixed.
  const cards = matching.filter(({ key }, at) => at < shown || violations.has(key) || focused === shownKey(key));
  const invalid = edits.filter(({ key }) => violations.has(key));
  const jumpTo = (key: string): void => {
    // This moves its card to the top.
    flushSync(() => {
      setQuery({ tab: null });
      add(key);
    });
    const card = document.querySelector("[data-edited-key]");
    card?.scrollIntoView({ block: "center" });
    card?.querySelector<HTMLElement>("[role=textbox], textarea, select")?.focus();
  };
  const unfinished = edits.filter(incompleteness).map(({ key }) => key);
  const unsaved = edits.filter(({ isSaved }) => !isSaved);
  const savable = unsaved.filter((edit) => !incompleteness(edit));
  const edited = new Set(edits.map(({ key }) => key));
  if (amending.isPending || parameters.has("amend")) return <Loading />;
  return (
    <div className="stack" data-dragging={isDragging || undefined} onFocus={keepFocus} onInput={keepFocus}>
      <PageHeader
        title={`Edit ${namespace}`}
        actions={
          edits.length > 0 && (
            <>
              <span className="muted small" role="status">
                {unsaved.length > 0 ? `${unsaved.length} unsaved` : "All keys saved"}
              </span>
              <Button
                variant="default"
                disabled={savable.length === 0}
                loading={save.isPending}
                onClick={() => save.mutate(savable)}
              >
                Save draft
              </Button>
              <DiscardAll
                keys={edits.length}
                drafts={ownDrafts.length}
                disabled={save.isPending}
                onDiscard={discardAll}
              />
            </>
          )
        }
      >
        <span>
          These changes to <NamespaceLink path={namespace} /> become one request, and go live together.
        </span>
      </PageHeader>
      <div className="with-sidebar">
        <div className="stack">
          <TabLinks
            label="Edit"
            tabs={[
              {
                label: "Keys",
                badge: edits.length > 0 ? String(edits.length) : undefined,
                href: urls.edit(namespace),
                isCurrent: !isPreview,
              },
              { label: "Preview", href: `${urls.edit(namespace)}?tab=preview`, isCurrent: isPreview },
            ]}
          />
          {unsaved.length > 0 && <ErrorAlert error={save.error} />}
          <ErrorAlert error={remove.error} />
          <ErrorAlert error={amending.error} />
          {amends && (
            <AmendNotice id={amends} onDetach={() => update((current) => ({ ...current, amends: undefined }))} />
          )}
          <FreezeNotice namespace={namespace} />
          {isUnsaved && <Notice tone="warning">The browser cannot store these edits. Reloading loses them.</Notice>}
          {expectedRevision !== undefined && (
            <Notice tone="info" title="These edits restore the whole namespace">
              <p>
                They are refused if any of its keys has changed since the first request. In that case restore it again,
                or submit them as an ordinary change that leaves other keys as they are.
              </p>
              <Button
                size="xs"
                variant="default"
                onClick={() => update((current) => ({ ...current, expectedRevision: undefined }))}
              >
                Change only these keys
              </Button>
            </Notice>
          )}
          {configSets.map((set) => (
            <ConfigSetNotice key={set.name} set={set} edits={edits} terms={termsOf(terms)} />
          ))}
          {isPreview ? (
            submission && preview && !dryRun.error ? (
              <ChangeList changes={preview} heading={count(preview.length, "changed key")} />
            ) : (
              <Empty title="Nothing to preview yet">The diff appears once there is a valid change.</Empty>
            )
          ) : (
            <>
              <AddKey known={[...new Set([...live.keys(), ...hints.keys()])]} onAdd={add} onFile={setFile} />
              <DiscardedEdits edits={discarded} onRestore={restore} />
              {edits.length > FIRST_EDITS && <SearchInput label="Filter edits" value={search} onChange={setSearch} />}
              {cards.map((edit) => (
                <EditCard
                  key={edit.key}
                  namespace={namespace}
                  edit={edit}
                  live={live.get(edit.key)}
                  permanent={startOf(edit.key)}
                  draft={save.isPending ? undefined : drafts.get(edit.key)}
                  openRequests={openRequests.get(edit.key)}
                  hint={hints.get(edit.key)}
                  configSet={configSets.find(({ keys }) => keys.includes(edit.key))}
                  violations={violations.get(edit.key) ?? []}
                  effective={effective.get(edit.key)}
                  autoFocus={focused === shownKey(edit.key)}
                  onChange={(change) =>
                    setEdits((all) => all.map((it) => (it.key === edit.key ? patched(it, change) : it)))
                  }
                  onDiscard={() => discard(edit)}
                />
              ))}
              <ShowMore shown={shown} total={matching.length} noun="key" step={50} onChange={setShown} />
              <OtherDrafts
                drafts={[...drafts.values()].filter(({ key }) => !edited.has(key))}
                onInclude={include}
                onDelete={(draft) => remove.mutate([draft])}
              />
              <KeyPicker namespace={namespace} live={live} hints={hints} edited={edited} onPick={add} />
              {edits.length === 0 && (
                <div className="drop-zone">
                  <Empty icon={UploadIcon} title="Add a key, or drop a file here">
                    dotenv, Java properties, JSON, YAML, TOML and INI files become keys.
                  </Empty>
                </div>
              )}
            </>
          )}
        </div>
        <aside className="sidebar" aria-label="Submit">
          <SubmitForm
            namespace={namespace}
            submission={unfinished.length === 0 ? submission : undefined}
            dryRun={dryRun}
            isBehind={save.isPending || JSON.stringify(settled) !== JSON.stringify(submission)}
            reason={reason}
            onReasonChange={(text) => update((current) => ({ ...current, reason: text }))}
            terms={terms}
            onTermsChange={(next) => update((current) => ({ ...current, terms: next }))}
            prepare={prepare}
            onSubmitted={clearSubmitted}
          />
          {invalid.length > 0 && edits.length > 1 && (
            <div className="row">
              {invalid.slice(0, MAX_NAMED_KEYS).map(({ key }) => (
                <Button key={key} size="compact-xs" variant="default" maw="100%" onClick={() => jumpTo(key)}>
                  <Visible text={`Fix ${shownKey(key)}`} />
                </Button>
              ))}
            </div>
          )}
          {unfinished.length > 0 && (
            <p className="muted small">Finish first: {shownKeys(unfinished.slice(0, MAX_NAMED_KEYS))}</p>
          )}
        </aside>
      </div>
      {imported && (
        <ImportDialog
          key={imported.number}
          namespace={namespace}
          file={imported.file}
          onImport={addImported}
          onClose={() => setFile(null)}
        />
      )}
    </div>
  );
}

function violationsByKey(error: unknown): Map<string, Violation[]> {
  const byKey = new Map<string, Violation[]>();
  const { violations = [], warnings = [] } = error instanceof ApiError ? error.problem : {};
  // A namespace can refuse warnings.
  const denied = warnings.map(({ key, code, message }) => ({ pointer: pointerOf(key), keyword: code, message }));
  for (const violation of [...violations, ...denied]) {
    const key = keyOfPointer(violation.pointer);
    if (key) byKey.set(key, [...(byKey.get(key) ?? []), violation]);
  }
  return byKey;
}

function refusedSecrets(error: unknown): Set<string> {
  return new Set(error instanceof ApiError ? error.problem.secretKeys : []);
}

interface AddKeyProps {
  known: string[];
  onAdd: (key: string) => void;
  onFile: (file: File | null) => void;
}

function AddKey({ known, onAdd, onFile }: AddKeyProps): ReactNode {
  const [name, setName] = useState("");
  const reset = useRef<() => void>(null);
  const typed = name.trim();
  const isPath = looksLikePath(typed) && !known.includes(storedKey(typed));
  const suggestions = known.filter((key) => keyMatches(key, name)).slice(0, MAX_SUGGESTIONS);
  return (
    <form
      className="row"
      onSubmit={(event) => {
        event.preventDefault();
        onAdd(storedKey(typed));
        setName("");
      }}
    >
      <TextInput
        className="grow"
        miw={180}
        aria-label="Key to add or change"
        placeholder="Key to add or change"
        autoComplete="off"
        list="known-keys"
        error={isPath && "Leave out the namespace and the first slash, as in db/url."}
        value={name}
        onChange={(event) => setName(event.target.value)}
      />
      <datalist id="known-keys">
        {suggestions.map((key) => (
          <option key={key} value={shownKey(key)} />
        ))}
      </datalist>
      <Button type="submit" variant="default" leftSection={<PlusIcon />} disabled={typed === "" || isPath}>
        Add key
      </Button>
      <FileButton
        resetRef={reset}
        onChange={(file) => {
          onFile(file);
          reset.current?.();
        }}
      >
        {(props) => (
          <Button variant="default" leftSection={<UploadIcon />} {...props}>
            Import a file
          </Button>
        )}
      </FileButton>
    </form>
  );
}

function ConfigSetNotice({ set, edits, terms }: { set: ConfigSet; edits: Edit[]; terms: Terms }): ReactNode {
  const keys = new Set(set.keys);
  const owned = edits.filter(({ key }) => keys.has(key));
  if (owned.length === 0) return null;
  const shareable = owned.filter(
    (edit) => !incompleteness(edit) && (!edit.isSecret || (edit.format === "secretRef" && edit.text !== "")),
  );
  return (
    <Notice
      tone="warning"
      title={`The ConfigSet ${set.kubernetesNamespace}/${set.name} owns ${owned.length} of these keys`}
    >
      <p>A request from here makes it drift, and its next edit proposes to undo yours. Change its manifest instead:</p>
      <CodeBlock text={configSetYaml(set, shareable.map(changeOf), terms)} />
    </Notice>
  );
}
