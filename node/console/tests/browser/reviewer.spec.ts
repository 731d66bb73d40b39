import { expect } from "@playwright/test";

import { button, diffOf, expectState, region, test, visit } from "../support/fixtures";
import { inspect } from "../support/inspect";

const roles = { editor: ["user:dev/dan"], publisher: ["user:dev/cleo"], viewer: ["user:dev/web"] };

test("a reviewer finds a large request, asks about one key and approves", async ({ node, open }) => {
  await node.createNamespace("/shop", { roles });
  await node.createNamespace("/shop/prod");
  const pools = (size: number): object =>
    Object.fromEntries(Array.from({ length: 58 }, (_, at) => [`pool-${at}`, size]));
  await node.publish("/shop", { deadline: 30 });
  await node.publish("/shop/prod", { ...pools(10), retry: { attempts: 3 } });
  await node.readAsApplication("web", "/shop/prod");
  const values = { ...pools(20), deadline: 3, retry: { attempts: 5 } };
  const { id } = await node.submit("/shop/prod", values, "Double the pools, see https://example.com/1", {
    undoWindow: "1h",
  });
  await node.submit("/shop/prod", { "pool-0": 5 }, "Shrink a pool");

  const cleo = await open("cleo", "/");
  await expect(cleo.getByRole("link", { name: "Shrink a pool" })).toBeVisible();
  await cleo.getByRole("searchbox", { name: "Search by reason" }).fill("DEADLINE ada");
  await expect(cleo.getByRole("main").getByRole("listitem")).toHaveText([new RegExp(id)]);
  await cleo.getByRole("link", { name: "Double the pools" }).click();
  await expect(cleo.getByRole("insertion")).toHaveCount(60);
  await expect(cleo.getByText("Part of the diff is not shown")).toHaveCount(0);
  await expect(diffOf(cleo, "deadline").getByRole("cell")).toHaveText(["30 inherited from /shop", "3", ""]);
  await expect(diffOf(cleo, "pool-0")).toContainText("1 other request");
  await expect(region(cleo, "Readers")).toContainText(/reaches 1 reader.*dev\/web/);
  await expect(region(cleo, "Reason").getByRole("link")).toHaveAttribute("href", "https://example.com/1");

  const dan = await open("dan", `/requests/${id}`);
  const question = "Is <b>3</b> enough (https://example.com/slo)?";
  await button(cleo, "Comment on deadline").press("Enter");
  await cleo.keyboard.insertText(question);
  await cleo.keyboard.press("Control+Enter");
  await expect(diffOf(cleo, "deadline")).toBeFocused();
  await expect(diffOf(dan, "deadline")).toContainText(question);
  await expect(region(dan, "Timeline").getByRole("link")).toHaveAttribute("href", "https://example.com/slo");
  await button(dan, "Reply").click();
  const reply = dan.getByLabel("Your comment on deadline");
  await reply.fill("x".repeat(2049));
  await reply.press("Control+Enter");
  await expect(dan.getByRole("alert")).toContainText("2048");
  await expect(reply).toHaveValue(/^x+$/);
  await reply.fill("Yes, p99 is 0.4 s.");
  await button(diffOf(dan, "deadline"), "Comment").click();
  await expect(diffOf(cleo, "deadline")).toContainText("p99");
  await cleo.getByLabel("Comment", { exact: true }).fill("Thanks");
  await button(cleo, "Comment only").click();
  await expect(region(cleo, "Timeline")).toContainText(/commented on deadline.*p99.*Thanks/);
  await expectState(cleo, "Pending review");
  await cleo.getByLabel("Filter keys").fill("e");
  await button(cleo, "Comment on retry").click();
  await inspect(cleo, "conversation");
  await button(cleo, "Load the whole diff").click();
  await expect(cleo.getByRole("insertion")).toHaveCount(60);
  await button(cleo, "Approve").click();
  await expectState(dan, "Published");
  expect(await node.values("/shop/prod")).toEqual(values);
});

test("outdated, scheduled and undoable requests are marked, and only live ones can be approved @smoke", async ({
  node,
  open,
}) => {
  await node.createNamespace("/race", { roles });
  await node.publish("/race", { timeout: 5 });
  const loser = await node.submit("/race", { timeout: 6 }, "Wait a little longer");
  const winner = await node.submit("/race", { timeout: 8 }, "Wait much longer", { undoWindow: "1h" });
  const publishAt = new Date(Date.now() + 7 * 86_400_000).toISOString();
  await node.submit("/race", { banner: "Sale" }, "Start the sale", { publishAt });
  const page = await open("cleo", `/requests/${loser.id}`);
  await expect(page.getByRole("link", { name: "Wait much longer" })).toBeVisible();
  await node.decide(winner.id, "approve");
  await expectState(page, "Outdated");
  await expect(button(page, "Approve")).toBeDisabled();
  await expect(region(page, "Your review")).not.toContainText("publishes the change");
  await expect(diffOf(page, "timeout")).toContainText("timeout is now 8");
  await inspect(page, "outdated");
  await diffOf(page, "timeout").getByRole("link", { name: winner.id }).click();
  await expectState(page, "Published");

  await visit(page, "/?namespace=/race");
  await page.getByRole("link", { name: "Start the sale" }).click();
  await button(page, "Approve").click();
  await expectState(page, "Scheduled");
  await page.goBack();
  const rows = page.getByRole("main").getByRole("listitem");
  await expect(page.getByRole("link", { name: "Waiting for me 0" })).toBeVisible();
  await expect(rows).toHaveCount(0);
  await page.getByRole("link", { name: "All", exact: true }).click();
  await expect(rows).toHaveText([/Scheduled for .*\d{4}/, /Undoable/, /Outdated/, /Published/]);
});

test("errors end with the outage that caused them", async ({ node, open }) => {
  await node.createNamespace("/outage", { roles });
  const page = await open("cleo", `/requests/${(await node.submit("/outage", { size: 1 })).id}`);
  await page.getByLabel("Comment", { exact: true }).fill("Fine");
  await node.whileStopped(async () => {
    await button(page, "Approve").click();
    await expect(region(page, "Your review").getByRole("alert")).toContainText("cannot be reached");
  });
  await expect(page.getByRole("alert")).toHaveCount(0);
  await expect(region(page, "Your review")).toContainText("try it again");
  await button(page, "Approve").click();
  await expect(region(page, "Timeline")).toContainText(/Fine.*published/);
});

test("no response to the browser holds a secret @smoke", async ({ node, open }) => {
  await node.createNamespace("/vault", { roles });
  await node.createNamespace("/vault/prod");
  const first = await node.publish("/vault", { marked: "hunter-0" });
  const sensitive = { "x-confman-sensitive": true };
  const properties = { password: { "x-confman-encrypted": true }, token: sensitive, marked: sensitive };
  const governance = { roles, workflow: { minApprovers: 1 }, schema: { inline: JSON.stringify({ properties }) } };
  await node.call("ada", "PUT", "/namespaces/vault", { governance });
  const outdated = await node.submit("/vault", { token: "hunter-1", marked: "hunter-2" });
  await node.publish("/vault", { password: "hunter-3", token: "hunter-4" });
  await node.publish("/vault/prod", { token: "hunter-5" });
  await node.call("dan", "PUT", "/drafts/vault/token", "hunter-6");

  const page = await open("dan", "/");
  const leaks: string[] = [];
  await page.route(/\/api\/v1\/(?!watch)/, async (route) => {
    const response = await route.fetch();
    if ((await response.text()).includes("hunter")) leaks.push(response.url());
    await route.fulfill({ response });
  });
  for (const [path, text] of Object.entries({
    "/browse/vault/prod?key=password": "This value is secret",
    "/edit/vault": "Valid.",
    "/compare?from=/vault&to=/vault/prod": "1 difference",
    "/history/vault?key=marked": "Versions",
    [`/requests/${outdated.id}`]: "token is now at version 1",
    [`/requests/${first.id}`]: "Take back",
  })) {
    await visit(page, path);
    await expect(page.getByText(text).first()).toBeVisible();
    expect.soft(leaks.splice(0), path).toEqual([]);
  }
});
