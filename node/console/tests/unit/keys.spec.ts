import { expect, test } from "@playwright/test";

import { configSetYaml, kubectlSubmit } from "../../src/commands";
import { keyOfPointer, shownPointer } from "../../src/keys";

test("a violation finds a nested key in either spelling, and leaves the members of its value alone", () => {
  for (const pointer of ["/db~1pool/a¦b", "/db¦pool/a¦b"]) {
    expect(keyOfPointer(pointer)).toBe("db¦pool");
    expect(shownPointer(pointer)).toBe("db/pool/a¦b");
  }
  expect(keyOfPointer("")).toBeUndefined();
});

test("manifests have slashes in nested keys, and unchanged values", () => {
  const owner = { name: "shop", kubernetesNamespace: "shop" };
  const changes = [{ key: "db¦url", text: "a¦b" }];
  expect(configSetYaml(owner, changes, {})).toContain('"db/url": "a¦b"');
  expect(kubectlSubmit(owner, "change", changes, "", {})).toContain('{key: "db/url", text: "a¦b"}');
});
