import { expect, test } from "@playwright/test";

import { settingsSummary } from "../../src/diff/settings";

function summary(before: unknown, after: unknown): string {
  return settingsSummary({ before: { governance: before }, after: { governance: after } });
}

test("settings are named in plain words, and sets are compared by their members", () => {
  expect(summary({ workflow: { minApprovers: 2 } }, { workflow: { minApprovers: 1 } })).toBe(
    "Approvals for each request: 2 → 1",
  );
  expect(summary({ roles: { admin: ["user:a", "user:b"] } }, { roles: { admin: ["user:c", "user:b"] } })).toBe(
    "Admins: removed user:a, added user:c",
  );
  const rule = { keys: ["db.*"], subjects: ["group:dba"], count: 2 };
  expect(summary({ workflow: { approvers: [rule] } }, { workflow: {} })).toBe(
    "Approver rules: removed 2 approvals from group:dba for db.*",
  );
});

test("a difference is shown even if it has no members, or is only one of order", () => {
  expect(summary({}, { freeze: {} })).toBe("Freeze: No → Yes");
  const schema = (before: object, after: object): string =>
    summary({ schema: { inline: before } }, { schema: { inline: after } });
  expect(schema({ const: null }, {})).toBe("Schema › const: null → not set");
  expect(schema({}, { enum: [] })).toBe("Schema › enum: not set → []");
  expect(schema({ enum: [1, 2] }, { enum: [2, 1] })).toBe("");
  const label = (value: object): object => ({ labels: { "confman.io/safeguards": JSON.stringify(value) } });
  expect(settingsSummary({ before: label({ watch: {} }), after: label({}) })).toBe(
    "Rollout settings › watch: Yes → No",
  );
  const stages = (...names: string[]): object => label({ stages: names });
  expect(settingsSummary({ before: stages("a", "b"), after: stages("a", "b", "c") })).toContain("stages: added c");
  expect(settingsSummary({ before: stages("a", "b"), after: stages("b", "a", "c") })).toContain("→");
});

test("temporary roles are shown as grants, and a missing inheritRoles as its default", () => {
  const grant = { role: "editor", subject: "user:carl", until: "2030-01-02T03:04:05Z" };
  const extended = { ...grant, until: "2030-02-02T03:04:05Z" };
  expect(summary({ temporaryRoles: [grant] }, { temporaryRoles: [extended] })).toBe(
    "Temporary roles: removed user:carl as editor until 2030-01-02T03:04:05Z, " +
      "added user:carl as editor until 2030-02-02T03:04:05Z",
  );
  expect(summary({}, { inheritRoles: false })).toBe("Inherit roles: Yes → No");
  expect(summary({}, { inheritRoles: true })).toBe("");
});
