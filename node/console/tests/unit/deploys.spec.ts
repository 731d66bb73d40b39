import { expect, test } from "@playwright/test";

import { deployOf } from "../../src/deploys";

test("the author of a deploy has its ConfigMap, and perhaps a user with colons", () => {
  const author = "user:system:confman-deploy:web.v2";
  expect(deployOf(author)).toEqual({ configMap: "web.v2" });
  expect(deployOf(`${author}:reported:system:serviceaccount:ci:reported:x`)).toEqual({
    configMap: "web.v2",
    user: "system:serviceaccount:ci:reported:x",
  });
});

test("a user of a realm, or a key, cannot pass for a deploy", () => {
  expect(deployOf("user:corp/system:confman-deploy:web")).toBeUndefined();
  expect(deployOf("key:user:system:confman-deploy:web")).toBeUndefined();
});
