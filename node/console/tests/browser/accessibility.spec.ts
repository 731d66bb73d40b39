import { expect } from "@playwright/test";
import axe from "axe-core";

import { button, test } from "../support/fixtures";
import { addSamples, tour } from "../support/samples";

test("no screen has a serious axe violation, light or dark, or overflows a phone", async ({ node, newPage }) => {
  const samples = await addSamples(node);
  const page = await newPage();
  await page.goto(`${node.url}/ui/`);
  await button(page, "Continue as bob").waitFor();
  await page.evaluate(axe.source);

  const findings = (colorScheme: string, options: axe.RunOptions): Promise<string[]> =>
    page.evaluate(
      async ([scheme, given]) => {
        document.documentElement.dataset.mantineColorScheme = scheme;
        for (const animation of document.getAnimations()) animation.cancel();
        const { violations } = await (window as unknown as { axe: typeof axe }).axe.run(given);
        return violations
          .filter(({ impact }) => impact === "serious" || impact === "critical")
          .flatMap(({ id, nodes }) =>
            nodes.map(({ html, failureSummary }) => `${id}: ${html} ${failureSummary ?? ""}`),
          );
      },
      [colorScheme, { ...options, resultTypes: ["violations"], preload: false } satisfies axe.RunOptions] as const,
    );
  const inspect = async (screen: string): Promise<void> => {
    expect.soft(await findings("dark", { runOnly: ["color-contrast"] }), `${screen}, dark`).toEqual([]);
    expect.soft(await findings("light", {}), screen).toEqual([]);
    await page.setViewportSize({ width: 360, height: 800 });
    await expect.poll(() => page.evaluate(() => document.documentElement.scrollWidth), `${screen}, phone`).toBe(360);
    await page.setViewportSize({ width: 1280, height: 800 });
  };
  await inspect("sign-in");
  await button(page, "Continue as bob").click();
  await tour(page, samples, inspect);
});
