import { expect, test } from "@playwright/test";

import type { PublishRequest } from "../../src/api/types";
import { applyPatch, changesOf, subtleDifference, textsOf, undoPatch } from "../../src/diff/changes";
import { alignLines, changedWords, foldRows, type Row } from "../../src/diff/rows";
import { INVISIBLE } from "../../src/text";
import { contentOf, formatJson, indentJson } from "../../src/values";

test("rows hold both texts whole, and folds hide only unchanged rows", () => {
  let seed = 1;
  const random = (below: number): number => (seed = (seed * 48271) % 2147483647) % below;
  const line = (): string => ["", "a", "b", "c\r", "😀", " a"][random(6)] ?? "";
  for (let round = 0; round < 200; round++) {
    const before = Array.from({ length: 1 + random(40) }, line);
    const after = before.flatMap((each) => (random(10) > 0 ? [each] : Array.from({ length: random(3) }, line)));
    const rows = alignLines(before.join("\n"), after.join("\n"));
    const side = (name: "before" | "after"): string => rows.flatMap((row) => row[name]?.text ?? []).join("\n");
    expect([side("before"), side("after")]).toEqual([before.join("\n"), after.join("\n")]);
    expect(rows.filter((row) => !row.changed && row.before?.text !== row.after?.text)).toEqual([]);

    const hidden: Row[] = [];
    const unfolded = foldRows(rows, new Set()).flatMap((item) => {
      if (!("start" in item)) return [item];
      hidden.push(...rows.slice(item.start, item.start + item.length));
      return rows.slice(item.start, item.start + item.length);
    });
    expect(unfolded).toEqual(rows);
    expect(hidden.filter((row) => row.changed)).toEqual([]);
  }
});

test("more distinct lines than characters still differ", () => {
  const text = (from: number): string => Array.from({ length: 40_000 }, (_, index) => from + index).join("\n");
  expect(alignLines(text(0), text(40_000)).every((row) => row.changed)).toBe(true);
});

test("a changed number is marked whole", () => {
  const line = (text: string): Row["before"] => ({ number: 1, text });
  const words = changedWords({ before: line("max: 100,"), after: line("max: 1000,"), changed: true });
  expect(words).toEqual({ before: [[5, 8]], after: [[5, 9]] });
});

test("undoing a patch restores arrays, escaped names, null and __proto__", () => {
  const before = undoPatch(JSON.parse('{"list":["new",2,4],"a/b":1,"added":true}'), [
    { op: "remove", path: "/__proto__", before: { admin: true } },
    { op: "replace", path: "/a~1b", before: null, value: 1 },
    { op: "add", path: "/added", value: true },
    { op: "add", path: "/list/0", value: "new" },
    { op: "remove", path: "/list/1", before: 1 },
    { op: "replace", path: "/list/2", before: 3, value: 4 },
  ]);
  expect(formatJson(before).replace(/\s/g, "")).toBe('{"__proto__":{"admin":true},"a/b":null,"list":[1,2,3]}');
});

test("applying a patch follows its order in arrays", () => {
  const after = applyPatch({ list: [1, 2, 3], old: true }, [
    { op: "add", path: "/list/0", value: "new" },
    { op: "remove", path: "/list/1", before: 1 },
    { op: "replace", path: "/list/2", before: 3, value: null },
    { op: "remove", path: "/old", before: true },
  ]);
  expect(after).toEqual({ list: ["new", 2, null] });
});

test("invisible characters are found, and ordinary text is not", () => {
  const hidden = [
    "\r",
    "\0",
    "\u00a0",
    "\u00ad",
    "\u200b",
    "\u202e",
    "\u2066",
    "\u2028",
    "\u3164",
    "\ufeff",
    "\u{e0041}",
  ];
  expect(hidden.join("x").match(INVISIBLE)).toEqual(hidden);
  expect("tab\t line\n שלום é 日本 😀".match(INVISIBLE)).toBeNull();
});

test("a request for settings shows its diff after other settings have changed", () => {
  const changes = (entry: object): unknown =>
    changesOf({
      governance: { settings: { settings: { roles: { viewer: ["user:b"], admin: [] } } } },
      review: { diff: { entries: [entry] } },
    } as unknown as PublishRequest);
  expect(changes({ op: "add", path: "/roles", value: { admin: [], viewer: ["user:b"] } })).toMatchObject([
    { key: "Namespace settings" },
  ]);
  expect(changes({ op: "add", path: "/roles/viewer/1", value: "user:b" })).toMatchObject([
    { key: "roles.viewer.1", before: { kind: "absent" }, after: { value: "user:b" } },
  ]);
  expect(changes({ op: "remove", path: "/freeze/until", before: "soon" })).toMatchObject([
    { key: "freeze.until", before: { value: "soon" }, after: { kind: "absent" } },
  ]);
});

test("different values never have equal texts", () => {
  const texts = ["", " ", "1", '"1"', "null", "true", "env://A", '"env://A"', "a", "a ", "a\n", "[]", "[\n  1\n]"];
  const values = [
    ...[...texts, 1, null, true, [], [1]].map((value) => ({ value })),
    { value: "env://A", type: "secret-ref" },
  ];
  for (const before of values) {
    for (const after of values.filter((each) => each !== before)) {
      const [old, next] = textsOf({ key: "key", before: contentOf(before), after: contentOf(after) });
      expect(old, JSON.stringify([before, after])).not.toBe(next);
    }
  }
});

test("a difference that is hard to see is named", () => {
  const cases: [string | undefined, string, string | undefined][] = [
    ["db", "db\n", "Final newline added"],
    ["a\nb\n", "a\nb", "Final newline removed"],
    [undefined, "db\n", "Ends with a newline"],
    [undefined, "a\nb\n", undefined],
    ["a\nb\n", "a\r\nb\r\n", "Only line endings differ"],
    ["a\n\tb", "a\n  b ", "Only whitespace differs"],
    ["caf\u00e9", "cafe\u0301", "Only Unicode normalization differs"],
    ["a\n", "b\n", undefined],
  ];
  for (const [before, after, name] of cases) expect(subtleDifference([before, after])).toBe(name);
});

test("indenting JSON keeps digits, strings and the order of members", () => {
  const plain = { list: [1, { 'a "b": {': "c\\" }, [], {}], none: null };
  expect(indentJson(JSON.stringify(plain))).toBe(JSON.stringify(plain, null, 2));
  expect(indentJson('{"10": 9223372036854775807,"2":1.10}')).toBe('{\n  "10": 9223372036854775807,\n  "2": 1.10\n}');
});
