import { execFileSync } from "node:child_process";

import { expect } from "@playwright/test";

import { button, expectState, region, test, visit } from "./support/fixtures";
import { inspect } from "./support/inspect";
import { requiredEnv } from "./support/node";

test("kubectl confman ui gives an admin YAML that Kubernetes accepts, and relays the rest", async ({ newPage }) => {
  const page = await newPage();
  const tab = (name: string): Promise<void> => page.getByRole("link", { name, exact: true }).click();
  const kubectl = (input: string, ...words: string[]): string =>
    execFileSync("kubectl", ["--kubeconfig", requiredEnv("CONFMAN_UI_KUBECONFIG"), "--context=platform", ...words], {
      input,
      encoding: "utf8",
    });
  const showYaml = async (): Promise<string> => {
    await button(page, "Show YAML").click();
    return region(page, "YAML to commit").locator("pre").innerText();
  };
  const patch = async (...flags: string[]): Promise<void> => {
    const yaml = await showYaml();
    kubectl(yaml, "patch", "-f", "-", "--type=merge", "--warnings-as-errors", "--patch", yaml, ...flags);
  };
  // The form then shows what the node has stored.
  const expectApplied = (): Promise<void> => expect(button(page, "Discard edits")).toBeDisabled();

  await page.goto(requiredEnv("CONFMAN_UI_BOB"));
  await expect(button(page, /^Account/)).toBeVisible();
  await visit(page, `/new-namespace?parent=${requiredEnv("CONFMAN_UI_NAMESPACE")}`);
  await page.getByLabel("Path").fill("/teams/growth");
  await page
    .getByLabel("Name of the ConfmanCluster")
    .fill(kubectl("", "get", "confmanclusters", "-o=jsonpath={.items[0].metadata.name}"));
  kubectl(await showYaml(), "apply", "-f", "-");
  await inspect(page, "managed-new");

  await visit(page, "/settings/teams/growth?tab=workflow");
  await page.getByLabel("its own workflow").check();
  await page.getByLabel("Submit and review through").selectOption("kubernetes");
  await page.getByLabel("Longest undo window").fill("2h");
  await patch();
  await expectApplied();
  await expect(page.getByLabel("Submit and review through")).toHaveValue("kubernetes");

  await tab("Schema");
  await page.getByLabel("Source").selectOption("inline");
  await expect(region(page, "Dry run")).toContainText("match");
  await patch("--dry-run=server");
  await tab("Webhooks");
  await button(page, "Add webhook").click();
  await page.keyboard.type("chat");
  await page.getByLabel("URL").fill("https://hooks.example.org/{secret}");
  await page.getByLabel("Name of the Secret").fill("chat");
  await patch("--dry-run=server");
  await inspect(page, "managed-webhooks");
  await tab("Freeze");
  await page.getByLabel("Freeze this namespace").check();
  await page.getByLabel("Until").fill("2099-01-01T00:00");
  await patch();
  await expectApplied();
  await expect(page.getByLabel("Until")).toHaveValue("2099-01-01T00:00");

  await tab("API keys");
  await page.getByLabel("Name").fill("reader");
  await button(page, "Issue key").click();
  await tab("Grant a role");
  await patch();
  await page.getByRole("status").filter({ hasText: "1 open governance request" }).getByRole("link").click();
  await button(page, "Approve").click();
  await expectState(page, "Published");
  await page.goBack();
  await expectApplied();
  await tab("API keys");
  page.once("dialog", (dialog) => void dialog.accept());
  await button(page, "Revoke teams/growth/reader").click();
  await expect(region(page, "API keys")).toContainText("Revoked");

  await visit(page, "/new-namespace");
  await page.getByLabel("Path").fill("/sandbox");
  await page.getByLabel("Manage it in Kubernetes").uncheck();
  await button(page, "Create namespace").click();
  await tab("General");
  await page.getByLabel("Owner").fill("platform@example.com");
  await button(page, "Save").click();
  await expect(page.getByText("Saved", { exact: true })).toBeVisible();
});
