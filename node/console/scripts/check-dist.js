// Fails unless dist/ is exactly what the sources build to.
import { mkdtempSync, readdirSync, readFileSync, rmSync, statSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import process from "node:process";
import { build } from "vite";

function files(directory) {
  const names = readdirSync(directory, { recursive: true }).filter((name) => statSync(join(directory, name)).isFile());
  return new Map(names.map((name) => [name, readFileSync(join(directory, name), "base64")]));
}

const outDir = mkdtempSync(join(tmpdir(), "confman-console-"));
try {
  await build({ logLevel: "warn", build: { outDir, emptyOutDir: true } });
  const [built, committed] = [files(outDir), files("dist")];
  const names = new Set([...built.keys(), ...committed.keys()]);
  const stale = [...names].filter((name) => built.get(name) !== committed.get(name));
  if (stale.length > 0) {
    process.stderr.write(`node/console/dist is stale (${stale.join(", ")}): run make generate\n`);
    process.exitCode = 1;
  }
} finally {
  rmSync(outDir, { recursive: true });
}
