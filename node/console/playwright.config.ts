import { existsSync } from "node:fs";
import { delimiter, join } from "node:path";

import { defineConfig } from "@playwright/test";

// The headless shell comes first: the full browser builds a window and its toolbar for every profile.
// Chrome precedes Chromium, which on Ubuntu is a snap with its own temporary directory.
const chromium = ["chromium-headless-shell", "google-chrome", "chromium", "chromium-browser"]
  .flatMap((name) => (process.env.PATH ?? "").split(delimiter).map((directory) => join(directory, name)))
  .concat(["Google Chrome", "Chromium"].map((name) => `/Applications/${name}.app/Contents/MacOS/${name}`))
  .find((path) => existsSync(path));

const launchOptions = { executablePath: process.env.CHROMIUM ?? chromium, args: ["--disable-gpu", "--disable-quic"] };

// Saves CPU time: a quarter of the pixels to paint, and no optimising compiler for pages that live a few seconds.
const scale = process.env.SCREENSHOTS ? 1 : 0.5;
const lowCpu = {
  deviceScaleFactor: scale,
  launchOptions: {
    ...launchOptions,
    args: [
      ...launchOptions.args,
      `--force-device-scale-factor=${String(scale)}`,
      "--js-flags=--no-maglev --no-turbofan",
      "--in-process-gpu",
    ],
  },
};

export default defineConfig({
  workers: 1,
  forbidOnly: Boolean(process.env.CI),
  reporter: [["list"], ["./tests/support/reporter.ts"]],
  // Generous, since other suites may share the machine. No test waits this long when it passes.
  timeout: 240_000,
  expect: { timeout: 30_000 },
  use: {
    actionTimeout: 30_000,
    viewport: { width: 1280, height: 800 },
    // Not UTC, so that conversions are tested, and without daylight saving time, so that no local time is ambiguous.
    timezoneId: "Asia/Tokyo",
    contextOptions: { reducedMotion: "reduce" },
    screenshot: "only-on-failure",
    launchOptions,
  },
  projects: [
    { name: "unit", testDir: "tests/unit" },
    { name: "browser", testDir: "tests/browser", use: lowCpu },
    { name: "kubectl", testDir: "tests", testMatch: "kubectl*.spec.ts", use: lowCpu },
    { name: "bench", testDir: "tests", testMatch: "bench.spec.ts" },
    { name: "screenshots", testDir: "tests", testMatch: "screenshots.spec.ts" },
    { name: "screenshot-canary", testDir: "tests", testMatch: "screenshot-canary.spec.ts" },
    // A run empties its output directory, and two may run at once.
  ].map((project) => ({ ...project, outputDir: `test-results/${project.name}` })),
});
