import { expect, test } from "@playwright/test";

import type { PromotionSource } from "../../src/api/promotion";
import { originNote } from "../../src/pages/promotion/notes";
import { OPERATOR, shownPrincipal, splitCode, withoutCause } from "../../src/text";

test("only the operator is called the operator", () => {
  expect([OPERATOR, "user:the operator", "user:ada"].map(shownPrincipal)).toEqual([
    "the operator",
    "user:the operator",
    "ada",
  ]);
});

test("only paired backticks mark code", () => {
  expect(splitCode("run `a b`, not `c")).toEqual(["run ", "a b", ", not `c"]);
});

test("a step leaves out the cause of the undo, and keeps any other", () => {
  const cause = "Deployment/web: a pod crashed";
  expect(withoutCause(`withheld typo: ${cause}`, cause)).toBe("withheld typo");
  expect(withoutCause("withheld typo: Deployment/web: a p…", cause)).toBe("withheld typo");
  const other = "withheld typo: Deployment/web: no progress";
  expect(withoutCause(other, cause)).toBe(other);
  expect(withoutCause(other, undefined)).toBe(other);
});

test("a promotion calls its source's values available, whatever the nodes call them", () => {
  const source = { summary: "baking (1 key), delivered (2 keys)" } as PromotionSource;
  expect(originNote("/test", source)).toBe("Promoted from /test; at the source: baking (1 key), available (2 keys).");
});
