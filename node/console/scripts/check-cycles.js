// Fails if files in src/ import each other in a cycle. Imports of types and dynamic imports count too.
import { readFileSync } from "node:fs";
import { relative, resolve } from "node:path";
import process from "node:process";
import ts from "typescript";

const sources = new Set(ts.sys.readDirectory(resolve("src"), [".ts", ".tsx"]));
const options = { moduleResolution: ts.ModuleResolutionKind.Bundler };

function importsOf(file) {
  const { importedFiles } = ts.preProcessFile(readFileSync(file, "utf8"));
  const modules = importedFiles.map(({ fileName }) => ts.resolveModuleName(fileName, file, options, ts.sys));
  return new Set(modules.map((each) => each.resolvedModule?.resolvedFileName).filter((path) => sources.has(path)));
}

const visited = new Set();

function visit(file, importers) {
  if (importers.includes(file)) {
    const cycle = [...importers.slice(importers.indexOf(file)), file].map((path) => relative(".", path));
    process.stderr.write(`import cycle: ${cycle.join(" -> ")}\n`);
    process.exitCode = 1;
  } else if (!visited.has(file)) {
    visited.add(file);
    for (const imported of importsOf(file)) visit(imported, [...importers, file]);
  }
}

for (const file of sources) visit(file, []);
