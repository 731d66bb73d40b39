import { expect, test } from "@playwright/test";

import { pairDescendants } from "../../src/pages/compare/pairs";

const PATHS = ["/app", "/app/db", "/app/eu", "/app/eu/db", "/app/eu/eu", "/app/us", "/other", "/other/db"];

test("a parent and its child pair only namespaces that both have, and miss none", () => {
  expect(pairDescendants(PATHS, "/app", "/app/eu")).toEqual({
    pairs: [{ from: "/app/db", to: "/app/eu/db" }],
    unpaired: [],
  });
  expect(pairDescendants(PATHS, "/app/eu", "/app")).toEqual({
    pairs: [{ from: "/app/eu/db", to: "/app/db" }],
    unpaired: [],
  });
});

test("separate subtrees name what only one of them has", () => {
  const { unpaired } = pairDescendants(PATHS, "/app/eu", "/other");
  expect(unpaired.map(({ missing }) => missing)).toEqual(["/other/eu"]);
});
