// Commands and manifests for what this login cannot do in the console. People paste them into a shell.
import type { KeyChange, KubernetesObject, PublishRequest, ReviewAction } from "./api/types";
import { shownKey } from "./keys";
import type { Terms } from "./terms";
import { hexOf, INVISIBLE } from "./text";

export function shellCommand(words: string[]): string {
  return words.map((word) => (/^[\w@%+:,./-]+$/.test(word) ? word : `'${word.replaceAll("'", "'\\''")}'`)).join(" ");
}

/** How the plugin names a request; undefined for one that has no object in Kubernetes. */
export function pluginTarget({ object, governance }: PublishRequest): string[] | undefined {
  if (object) return [object.name, "-n", object.kubernetesNamespace];
  const claim = governance?.settings?.claim;
  if (claim) return [`namespace/${claim.name}`, "-n", claim.kubernetesNamespace];
  return undefined;
}

export function kubectlReview(request: PublishRequest, action: ReviewAction): string | undefined {
  if (request.governance && action === "withdraw") return undefined;
  // Nodes do not tell the name of their ConfmanCluster. This lists the change with the command that decides it.
  if (request.governance?.cluster) return "kubectl confman review";
  const target = pluginTarget(request);
  const digest = action === "withdraw" ? [] : ["--digest", request.digest];
  return target && shellCommand(["kubectl", "confman", action, ...target, ...digest]);
}

/** The governance change of an object is withdrawn by taking it out of the spec. */
export function kubectlEditSpec({ governance }: PublishRequest): string {
  const claim = governance?.settings?.claim;
  if (claim) return shellCommand(["kubectl", "edit", "confignamespace", claim.name, "-n", claim.kubernetesNamespace]);
  // Nodes do not tell the name of their ConfmanCluster.
  return "kubectl get confmanclusters -A\nkubectl edit confmancluster NAME -n NAMESPACE";
}

/** A double-quoted YAML scalar on one line, which no parser reads as anything but this string. */
export function quoted(text: string): string {
  return JSON.stringify(text).replace(INVISIBLE, (character) => `\\U${hexOf(character, 8)}`);
}

function members(object: object): string {
  const present = Object.entries(object).filter(([, value]) => value != null);
  return present.map(([name, value]) => `${name}: ${typeof value === "string" ? quoted(value) : value}`).join(", ");
}

/** Lines of a `spec`. */
function termLines(terms: Terms): string[] {
  const { undoWindow, autoUndo, publishAt, urgent, expiresAfter, standby, availableFor } = terms;
  const given = Object.entries({ undoWindow, autoUndo, publishAt, urgent, expiresAfter, standby, availableFor });
  return given.filter(([, value]) => value).map(([name, value]) => `  ${members({ [name]: value })}`);
}

export function termFlags(terms: Terms): string[] {
  const { undoWindow, autoUndo, publishAt, urgent, expiresAfter, standby, availableFor } = terms;
  return [
    ...(undoWindow ? [`--undo-window=${undoWindow}`] : []),
    ...(autoUndo ? ["--auto-undo"] : []),
    ...(publishAt ? [`--publish-at=${publishAt}`] : []),
    ...(urgent ? ["--urgent"] : []),
    ...(expiresAfter ? [`--expires-after=${expiresAfter}`] : []),
    ...(standby ? [`--standby=${standby}`] : []),
    ...(availableFor ? [`--available-for=${availableFor}`] : []),
  ];
}

/** Submits through Kubernetes. It holds the values, so the caller must leave out secrets. */
export function kubectlSubmit(
  owner: KubernetesObject,
  name: string,
  changes: KeyChange[],
  reason: string,
  terms: Terms,
  expectedRevision?: number | null,
  amends?: string | null,
): string {
  return [
    "kubectl create -f - <<'EOF'",
    "apiVersion: confman.io/v1alpha1",
    "kind: PublishRequest",
    `metadata: {${members({ name, namespace: owner.kubernetesNamespace })}}`,
    "spec:",
    `  namespaceRef: {${members({ name: owner.name })}}`,
    ...(reason ? [`  reason: ${quoted(reason)}`] : []),
    ...termLines(terms),
    ...(expectedRevision == null ? [] : [`  expectedRevision: ${expectedRevision}`]),
    ...(amends ? [`  amends: ${quoted(amends)}`] : []),
    "  changes:",
    ...changes.map((change) => `    - {${members({ ...change, key: shownKey(change.key) })}}`),
    "EOF",
  ].join("\n");
}

/** `namespace` can be a descendant that has copied the change. */
export function kubectlRevert(
  request: PublishRequest,
  reason: string,
  terms: Terms,
  namespace = request.namespace,
): string | undefined {
  const target = pluginTarget(request);
  const flags = [...(reason ? [`--reason=${reason}`] : []), ...termFlags(terms)];
  if (namespace !== request.namespace) flags.unshift("--in", namespace);
  return target && shellCommand(["kubectl", "confman", "revert", ...target, ...flags]);
}

/** Kubernetes tools change nulls and large numbers, so only simple JSON goes under `values`. */
function configSetEntry({ json, text, secretRef, binary }: KeyChange): [section: string, value: string] | undefined {
  if (text != null) return ["values", quoted(text)];
  if (secretRef != null) return ["secretRefs", quoted(secretRef)];
  if (binary != null) return ["binaryValues", quoted(binary)];
  if (json == null) return undefined;
  const isSimple = /^(true|false|-?\d{1,15}(\.\d+)?)$/.test(json.trim());
  return isSimple ? ["values", json.trim()] : ["jsonValues", quoted(json)];
}

/** The lines to change in the manifest of a ConfigSet. */
export function configSetYaml(set: KubernetesObject, changes: KeyChange[], terms: Terms): string {
  const sections = new Map<string, string[]>();
  const removals: string[] = [];
  for (const change of changes) {
    const entry = configSetEntry(change);
    if (entry)
      sections.set(entry[0], [...(sections.get(entry[0]) ?? []), `    ${quoted(shownKey(change.key))}: ${entry[1]}`]);
    else removals.push(`  # Remove ${quoted(shownKey(change.key))}; that deletes it, unless prune is false.`);
  }
  return [
    "apiVersion: confman.io/v1alpha1",
    "kind: ConfigSet",
    `metadata: {${members({ name: set.name, namespace: set.kubernetesNamespace })}}`,
    "spec:",
    "  # Only the changed keys: keep the rest of your manifest.",
    ...termLines(terms),
    ...[...sections].flatMap(([section, lines]) => [`  ${section}:`, ...lines]),
    ...removals,
  ].join("\n");
}
