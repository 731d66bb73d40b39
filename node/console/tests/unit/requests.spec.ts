import { expect, test } from "@playwright/test";

import { latestRevisions } from "../../src/api/revisions";
import { serialize } from "../../src/api/writes";
import { hintsOf } from "../../src/pages/edit/hints";
import { keyTarget, topmost } from "../../src/paths";
import { initialUndoWindow } from "../../src/terms";

test("a key cannot be taken for a suffix", () => {
  expect(keyTarget("/", "a b?")).toBe("a%20b%3F");
  expect(keyTarget("/shop/eu", "site:diff")).toBe("shop/eu/site%3Adiff:key");
  expect(keyTarget("/shop", "site:meta", ":meta")).toBe("shop/site%3Ameta:meta");
});

test("one watch covers the namespaces below it", () => {
  expect(topmost(["/a", "/a/b/c", "/ab", "/x/y"])).toEqual(["/a", "/ab", "/x/y"]);
});

test("JSON is sent as typed, and cannot add members", () => {
  const body = (json: string): string => serialize({ namespace: "/", changes: [{ key: "k", json }] });
  expect(body("9007199254740993")).toBe('{"namespace":"/","changes":[{"key":"k","value":9007199254740993}]}');
  expect(() => body('1},{"key":"other","value":2')).toThrow("not JSON");
});

test("hints follow references, even circular ones", () => {
  const $defs = { level: { type: "integer", enum: [1, 2], allOf: [{ $ref: "#/$defs/level" }] } };
  const hints = hintsOf([{ $defs, allOf: [{ properties: { level: { $ref: "#/$defs/level" } } }] }, undefined, true]);
  expect(hints.get("level")).toMatchObject({ isJson: true, choices: [{ json: "1" }, { json: "2" }] });
});

test("a list drops an unpublished revision only if it has the next one", () => {
  const latest = { id: "3", state: "PendingReview" };
  const amended = { id: "2", state: "Withdrawn", revisedBy: "3" };
  const undone = { id: "1", state: "Published", revisedBy: "2" };
  expect(latestRevisions([latest, amended, undone])).toEqual([latest, undone]);
  expect(latestRevisions([amended])).toEqual([amended]);
});

test("a new namespace gets an undo window within what it inherits", () => {
  expect(initialUndoWindow({})).toBe("1h");
  expect(initialUndoWindow({ maxUndoWindow: "1h30m" })).toBe("1h");
  expect(initialUndoWindow({ maxUndoWindow: "10m" })).toBe("10m");
  expect(initialUndoWindow({ maxUndoWindow: "0s" })).toBeUndefined();
  expect(initialUndoWindow({ defaultUndoWindow: "4h" })).toBeUndefined();
});
