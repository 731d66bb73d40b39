import { expect, test } from "@playwright/test";

import type { ErasureTarget, Namespace, PublishRequest } from "../../src/api/types";
import { settingsSummary } from "../../src/diff/settings";
import { describeTarget } from "../../src/erasure";
import { type Activity, kindOf } from "../../src/pages/activity/changes";
import {
  freezeOf,
  openChannels,
  retentionOf,
  webhookOf,
  workflowInputOf,
  workflowOf,
} from "../../src/pages/admin/inputs";
import { unknownContentRefusal } from "../../src/unknown";

const RULE = { keys: ["db.*"], subjects: ["group:dba"], count: 2, region: "eu" };

function refusal(members: object): string | undefined {
  return unknownContentRefusal({ id: "pr-1", operation: "Put", undoWindow: "1h", ...members } as PublishRequest);
}

test("an unknown term or kind of change is refused by name", () => {
  const cases = {
    repeatEvery: { repeatEvery: "1h" },
    Rename: { operation: "Rename" },
    Copy: { changes: [{ key: "k", operation: "Copy" }] },
    onlyIn: { changes: [{ key: "k", operation: "Put", onlyIn: "eu" }] },
    quota: { operation: "Govern", governance: { quota: {} } },
    backup: { operation: "Govern", erasure: { targets: [{ kind: "backup" }] } },
  };
  for (const [name, members] of Object.entries(cases)) expect(refusal(members)).toContain(`show: ${name}. Reload`);
});

test("unknown steps and facts about a request do not prevent its approval", () => {
  expect(refusal({ steps: [{ kind: "Escalated" }], review: { risk: "low" } })).toBeUndefined();
});

test("unknown actions, targets and settings are shown as text", () => {
  expect(kindOf({ action: "namespace.moved" } as Activity)).toEqual(["namespace.moved"]);
  expect(describeTarget({ kind: "backup" } as unknown as ErasureTarget)).toBe('{"kind":"backup"}');
  expect(settingsSummary({ before: {}, after: { quota: { keys: 5 } } })).toBe("Quota › keys: not set → 5");
  expect(settingsSummary({ before: {}, after: { workflow: { approvers: [RULE] } } })).toContain('{"region":"eu"}');
});

test("editing a workflow keeps unknown members and values", () => {
  const channels = { kubernetes: false, http: false, http3: true };
  const workflow = { publish: "nightly", quorum: 3, channels, approvers: [RULE] };
  const namespace = { settings: { governance: { workflow } } } as unknown as Namespace;
  const edited = workflowOf({ ...workflowInputOf(namespace), minApprovers: "2" }, namespace);
  expect(edited).toEqual({ ...workflow, minApprovers: 2 });
  expect(openChannels(edited?.channels)).toEqual(["http3"]);
});

test("editing a freeze, retention or webhook keeps unknown members", () => {
  const freeze = { reason: "old", except: ["flags.*"] };
  expect(freezeOf({ from: "", until: "", reason: "" }, freeze)).toEqual({ except: ["flags.*"] });
  const retention = { versions: 2, days: 1, legalHold: true };
  expect(retentionOf({ versions: "9", days: "1" }, retention)).toEqual({ ...retention, versions: 9 });
  const webhook = { name: "a", url: "https://example.com", secret: "s", format: "irc", recursive: true, retries: 3 };
  expect(webhookOf({ ...webhook, values: "true", isNew: false })).toEqual({ ...webhook, values: true });
});
