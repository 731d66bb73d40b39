import { expect, type Page } from "@playwright/test";

import { button, expectState, region, replaceText, test, visit } from "../support/fixtures";
import type { DevNode } from "../support/node";

const KEY = "nginx.conf";

function file(host: string, { keepalive = 16, timeout = 30, gzip = "off" } = {}): string {
  return `http {
  upstream orders {
    server ${host}:8080;
    keepalive ${keepalive};
    keepalive_timeout ${timeout}s;
  }
  gzip ${gzip};
}
`;
}

async function submitAndApprove(page: Page, node: DevNode): Promise<string> {
  await button(page, "Submit for review").click();
  await expectState(page, "Pending review");
  const id = page.url().split("/").at(-1) ?? "";
  await node.decide(id, "approve");
  await expectState(page, "Published");
  return id;
}

async function promoteTo(page: Page, namespace: string): Promise<void> {
  await button(page, "Promote to…").click();
  await page.getByRole("dialog").getByLabel("Target", { exact: true }).selectOption(namespace);
}

test.beforeEach(async ({ node }) => {
  for (const name of ["trial", "live"]) {
    await node.createNamespace(`/${name}`);
    await node.publish(`/${name}`, { [KEY]: file(name) });
  }
});

test("a line of a file is edited, promoted, and reverted after two more edits", async ({ node, open }) => {
  const page = await open("ada", "/");
  const edit = async (namespace: string, text: string): Promise<string> => {
    await visit(page, `/edit${namespace}?key=${KEY}`);
    await replaceText(page.getByLabel(`Value of ${KEY}`), text);
    return submitAndApprove(page, node);
  };
  const first = await edit("/trial", file("trial", { keepalive: 64 }));

  await promoteTo(page, "/live");
  await expect(page.getByRole("dialog")).toContainText(`${KEY}: published, not monitored`);
  await expect(page.getByRole("dialog")).toContainText("keepalive 64;");
  const promoted = await submitAndApprove(page, node);
  await expect(region(page, "Reason")).toContainText(`Promoted from ${first} in /trial`);
  expect(await node.values("/live")).toEqual({ [KEY]: file("live", { keepalive: 64 }) });

  await edit("/live", file("live", { keepalive: 64, timeout: 60 }));
  await edit("/live", file("live", { keepalive: 64, timeout: 60, gzip: "on" }));
  await visit(page, `/requests/${promoted}`);
  await button(page, "Take back").click();
  await submitAndApprove(page, node);
  expect(await node.values("/live")).toEqual({ [KEY]: file("live", { timeout: 60, gzip: "on" }) });
});

test("a conflict is shown, and the other keys are promoted only by choice", async ({ node, open }) => {
  const { id } = await node.publish("/trial", { [KEY]: file("other"), pool: 8 });
  const page = await open("ada", `/requests/${id}`);
  await promoteTo(page, "/live");
  await expect(page.getByRole("dialog")).toContainText(/server other:8080;.*=======.*server live:8080;/s);
  await expect(button(page, "Submit for review")).toHaveCount(0);

  await page.getByLabel("Promote only the 1 key without a conflict").check();
  await submitAndApprove(page, node);
  await expect(region(page, "Reason")).toContainText(`Leaves out ${KEY}.`);
  expect(await node.values("/live")).toEqual({ [KEY]: file("live"), pool: 8 });
});

test("a conflict is resolved, and the original reason is kept", async ({ node, open }) => {
  const { id } = await node.publish("/trial", { [KEY]: file("other") }, "Move the backend");
  const page = await open("ada", `/requests/${id}`);
  await promoteTo(page, "/live");
  await button(page, "Edit the lines").click();
  await replaceText(page.getByRole("dialog").getByLabel(`Value of ${KEY}`), file("chosen"));
  await button(page, "Preview the promotion").click();
  await submitAndApprove(page, node);
  await expect(region(page, "Reason")).toContainText("Move the backend");
  expect(await node.values("/live")).toEqual({ [KEY]: file("chosen") });
});
