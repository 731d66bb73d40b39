// Writes every screen to test-results/screenshots, and the review screen to docs/images.
import { button, test } from "./support/fixtures";
import { addSamples, tour } from "./support/samples";

const LOOKS = [
  { look: "light", colorScheme: "light", width: 1280, height: 800 },
  { look: "dark", colorScheme: "dark", width: 1280, height: 800 },
  { look: "phone", colorScheme: "light", width: 390, height: 844 },
] as const;

test("screenshots", async ({ node, newPage }) => {
  const samples = await addSamples(node);
  const page = await newPage();
  const shoot = async (name: string): Promise<void> => {
    for (const { look, colorScheme, width, height } of LOOKS) {
      await page.setViewportSize({ width, height });
      await page.emulateMedia({ colorScheme });
      await page.waitForSelector(`html[data-mantine-color-scheme=${colorScheme}]`);
      await page.screenshot({ path: `test-results/screenshots/${look}-${name}.png`, fullPage: true });
      if (name === "request" && look === "light")
        await page.screenshot({ path: "../../docs/images/console-review.png" });
    }
    await page.setViewportSize(LOOKS[0]);
  };
  await page.goto(`${node.url}/ui/`);
  await button(page, "Continue as bob").waitFor();
  await shoot("sign-in");
  await button(page, "Continue as bob").click();
  await tour(page, samples, shoot);
});
