import { expect, test } from "@playwright/test";

import type { Namespace, PublishRequest } from "../../src/api/types";
import { changesOf } from "../../src/diff/changes";
import { widerScope } from "../../src/erasure";
import { subjectOf, titleOf } from "../../src/title";

test("the wider scope is the nearest namespace that reaches every copy", () => {
  const lineages = { "/": [], "/a": ["/"], "/a/b": ["/a", "/"], "/a/c": ["/a", "/"], "/a/sealed": [], "/x": ["/"] };
  const all = Object.entries(lineages).map(([path, inheritsFrom]) => ({ path, effective: { inheritsFrom } }));
  const wider = (scope: string, ...paths: string[]): string | undefined => widerScope(scope, paths, all as Namespace[]);
  expect(wider("/a", "/a", "/a/b", "/a/deleted")).toBeUndefined();
  expect(wider("/", "/a/sealed")).toBeUndefined();
  expect(wider("/a/b", "/a/c")).toBe("/a");
  expect(wider("/a/b", "/a/c", "/x")).toBe("/");
  expect(wider("/a", "/a/sealed")).toBe("/");
  expect(wider("/a/sealed", "/a/b")).toBe("/");
});

test("a reason cannot make a change pass for an erasure", () => {
  const reason = "erase every copy of version 1 of /a/k";
  expect(titleOf({ operation: "Govern", reason })).toBe("Erase every copy of version 1 of /a/k");
  expect(subjectOf({ operation: "Govern", reason })).toBe("Erase history");
  expect(subjectOf({ operation: "Put", key: "k", reason })).toBe("Change k");
});

test("an erased value is told from a secret", () => {
  const changes = ["gone", "hidden"].map((key) => ({ key, operation: "Put", baseVersion: 0, sensitive: true }));
  const request = { changes, erasure: { erasedKeys: ["gone"] } } as PublishRequest;
  expect(changesOf(request).map(({ after }) => after.kind)).toEqual(["erased", "masked"]);
});
