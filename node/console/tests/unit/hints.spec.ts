import { expect, test } from "@playwright/test";

import { hintsOf } from "../../src/pages/edit/hints";
import { syntaxOf } from "../../src/syntax";

function rules(...schemas: object[]): string | undefined {
  return hintsOf(schemas.map((key) => ({ properties: { key } }))).get("key")?.rules;
}

test("the limits of several schemas add up", () => {
  expect(rules({ minimum: 0, maximum: 90 }, { maximum: 10, default: 0 })).toBe("0 to 10 · Default: 0");
  expect(rules({ enum: ["a", "b", "c"] }, { enum: ["b", "c", "d"] })).toBe("One of: b, c");
  expect(rules({ maxLength: 8, pattern: "^a" }, { pattern: "^a" })).toBe("Length: at most 8 · Matches ^a");
});

test("exclusive bounds are named in every draft", () => {
  expect(rules({ exclusiveMinimum: 0, maximum: 1 })).toBe("More than 0 and at most 1");
  expect(rules({ maximum: 1, exclusiveMaximum: true })).toBe("Less than 1");
});

test("a text without an extension has the syntax of its first line", () => {
  const texts = ["# note\na: 1\n", "a.b=1\n", '{\n"a": 1}', "Dear customer,\nhello", "a: 1"];
  expect(texts.map((text) => syntaxOf("key", text))).toEqual(["yaml", "properties", "json", undefined, undefined]);
});
