import { expect, test } from "@playwright/test";
import { parse } from "yaml";

import type { PublishRequest } from "../../src/api/types";
import { configSetYaml, kubectlSubmit, termFlags } from "../../src/commands";
import { inputOf, isOnStandby, NO_TERMS, pendingEnd, termsOf } from "../../src/terms";

const TERMS = { urgent: true, expiresAfter: "30m", standby: "no", availableFor: "7d" };
const OBJECT = { kubernetesNamespace: "config", name: "payments" };

test("resubmitting keeps the terms, and blank ones are not sent", () => {
  expect(termsOf(inputOf(TERMS as PublishRequest))).toEqual(TERMS);
  expect(JSON.stringify(termsOf({ ...NO_TERMS, urgent: false, standby: " ", expiresAfter: "" }))).toBe("{}");
});

test("commands and manifests carry the terms", () => {
  expect(termFlags(TERMS)).toEqual(["--urgent", "--expires-after=30m", "--standby=no", "--available-for=7d"]);
  const changes = [{ key: "on", json: "false" }];
  const manifest = kubectlSubmit(OBJECT, "edit", changes, "", TERMS).split("\n").slice(1, -1).join("\n");
  for (const yaml of [manifest, configSetYaml(OBJECT, changes, TERMS)]) {
    expect(parse(yaml, { version: "1.1" })).toMatchObject({ spec: TERMS });
  }
});

test("only an approved request with a standby name is on standby", () => {
  const temporary = { duration: "1h", standby: "payments-off" };
  expect(isOnStandby({ state: "Approved", temporary })).toBe(true);
  expect(isOnStandby({ state: "PendingReview", temporary })).toBe(false);
  expect(isOnStandby({ state: "Published", temporary: { ...temporary, activates: "pr-1" } })).toBe(false);
  expect(isOnStandby({ state: "Approved", temporary: { duration: "1h" } })).toBe(false);
});

test("a change is in force until it is taken back, even after its end time", () => {
  const temporary = { duration: "1h", expiresAt: "2020-01-02T03:04:00Z" };
  expect(pendingEnd({ temporary })).toBe(temporary.expiresAt);
  expect(pendingEnd({ temporary, undone: true })).toBeUndefined();
  expect(pendingEnd({})).toBeUndefined();
});
