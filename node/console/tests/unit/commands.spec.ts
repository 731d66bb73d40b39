import { execFileSync } from "node:child_process";

import { expect, test } from "@playwright/test";
import { parse } from "yaml";

import type { PublishRequest } from "../../src/api/types";
import {
  configSetYaml,
  kubectlEditSpec,
  kubectlRevert,
  kubectlReview,
  kubectlSubmit,
  shellCommand,
} from "../../src/commands";

const AWKWARD = ["", "a b", "it's", "$HOME `id` \\", "*", "~", "no", "1.10", 'x"\nEOF\ny', "\u202e\u0085\u{e0041}😀"];
const OBJECT = { kubernetesNamespace: "config", name: "payments" };
const TERMS = { undoWindow: "1h", autoUndo: true, publishAt: "2030-01-02T03:04:00Z" };

function shell(script: string): string {
  return execFileSync("sh", ["-c", script], { encoding: "utf8" });
}

test("a shell reads every word as it was given", () => {
  expect(shell(shellCommand(["printf", "%s\\0", ...AWKWARD])).split("\0")).toEqual([...AWKWARD, ""]);
});

test("the review command names the object and the digest", () => {
  const request = { id: "pr-1", digest: "sha256:ab" } as PublishRequest;
  const governance = { settings: { claim: OBJECT, settings: {}, loosens: "" } };
  expect(kubectlReview({ ...request, object: OBJECT }, "approve")).toBe(
    "kubectl confman approve payments -n config --digest sha256:ab",
  );
  expect(kubectlReview({ ...request, governance }, "approve")).toContain("approve namespace/payments -n config");
  expect(kubectlReview(request, "approve")).toBeUndefined();
  expect(shell(`kubectl() { echo "$@"; }\n${kubectlRevert({ ...request, object: OBJECT }, "", TERMS) ?? ""}`)).toBe(
    "confman revert payments -n config --undo-window=1h --auto-undo --publish-at=2030-01-02T03:04:00Z\n",
  );
});

test("an object's governance change is withdrawn by an edit, since the plugin has no command for it", () => {
  const request = { governance: { settings: { claim: OBJECT, settings: {}, loosens: "" } } } as PublishRequest;
  expect(kubectlReview(request, "withdraw")).toBeUndefined();
  expect(kubectlEditSpec(request)).toBe("kubectl edit confignamespace payments -n config");
});

test("a revert of a copy names the descendant", () => {
  const request = { namespace: "/shop", object: OBJECT } as PublishRequest;
  expect(kubectlRevert(request, "", { urgent: true }, "/shop/eu")).toBe(
    "kubectl confman revert payments -n config --in /shop/eu --urgent",
  );
});

test("a manifest reaches kubectl with its text unchanged", () => {
  const changes = AWKWARD.map((text, index) => ({ key: `k${index}`, text, expectedVersion: index }));
  const manifest = shell(`kubectl() { cat; }\n${kubectlSubmit(OBJECT, "edit", changes, "$(id)", TERMS, 7)}`);
  expect(parse(manifest)).toMatchObject({
    spec: { namespaceRef: { name: "payments" }, reason: "$(id)", changes, expectedRevision: 7, ...TERMS },
  });
});

test("ConfigSet YAML keeps types, and JSON that Kubernetes would alter stays text", () => {
  const yaml = configSetYaml(
    OBJECT,
    [
      { key: "on", text: "no" },
      { key: "port", json: "80" },
      { key: "retry", json: '{"max": null}' },
      { key: "token", secretRef: "env://TOKEN" },
      { key: "old", operation: "Delete" },
    ],
    TERMS,
  );
  expect((parse(yaml, { version: "1.1" }) as { spec: unknown }).spec).toEqual({
    ...TERMS,
    values: { on: "no", port: 80 },
    jsonValues: { retry: '{"max": null}' },
    secretRefs: { token: "env://TOKEN" },
  });
  expect(yaml).toContain('Remove "old"');
});
