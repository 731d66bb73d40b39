// Prints a namespace's values whenever Azure's JavaScript provider reloads. Arguments are sentinel keys.
/* global console, process, setInterval */
import assert from "node:assert/strict";
import { load } from "@azure/app-configuration-provider";

const config = await load(process.env.CONFMAN_CONNECTION, {
  selectors: [{ keyFilter: "*" }, { keyFilter: "*", labelFilter: "prod" }],
  keyVaultOptions: { secretResolver: (uri) => `resolved ${uri}` },
  replicaDiscoveryEnabled: false,
  clientOptions: { allowInsecureConnection: true },
  featureFlagOptions: { enabled: true },
  refreshOptions: {
    enabled: true,
    refreshIntervalInMs: 1000,
    watchedSettings: process.argv.slice(2).map((key) => ({ key, label: "prod" })),
  },
});

/** @type {() => void} */
function report() {
  assert.equal(config.get("password"), "resolved https://shop.vault.azure.net/secrets/db");
  assert.deepEqual(config.get("pool"), { size: 5 });
  assert.deepEqual([config.get("db:url"), config.get("mq:size")], ["nested", 7]);
  assert.equal([...config.keys()].filter((key) => key.startsWith("filler-")).length, 1100);
  console.log("loaded", config.get("city"), config.get("burst"), config.get("limit"));
}

report();
config.onRefresh(report);
setInterval(() => config.refresh(), 200);
