import { expect, type Page } from "@playwright/test";
import { parse } from "yaml";

import type { Namespace } from "../../src/api/types";
import { button, expectState, region, test, visit } from "../support/fixtures";
import { inspect } from "../support/inspect";
import type { DevNode } from "../support/node";

type Settings = Namespace["settings"];

const ENDED = { role: "editor", subject: "user:dev/eve", until: "2020-01-01T00:00:30.000Z" };
const LASTING = { role: "secretReader", subject: "user:dev/sam", until: "2099-01-01T00:00:30.000Z" };

/** The times have seconds, which the fields do not. */
const EVERY_SETTING = {
  displayName: "Everything",
  description: "Has every setting",
  labels: { tier: "gold" },
  rollout: { stages: [{ name: "canary", readers: ["key:canary"] }] },
  webhooks: [
    {
      name: "chat",
      secret: "chat",
      format: "slack",
      events: ["rotationDue"],
      recursive: true,
      values: false,
      headers: { "x-team": "shop" },
    },
  ],
  governance: {
    owner: "shop@example.com",
    inheritRoles: false,
    goesWithObject: true,
    roles: {
      admin: ["user:dev/amy", "user:dev/abe"],
      publisher: ["user:dev/pat"],
      editor: ["group:dev/shop"],
      secretReader: ["user:dev/sue"],
      viewer: ["key:canary"],
    },
    temporaryRoles: [ENDED, LASTING],
    workflow: {
      requireApproval: true,
      minApprovers: 1,
      publish: "automatic",
      rollback: "reviewed",
      warnings: "deny",
      protectInherited: true,
      channels: { kubernetes: true, http: true },
      maxKeysPerRequest: 50,
      defaultUndoWindow: "1h",
      maxUndoWindow: "1d",
      autoUndo: true,
      approvers: [{ keys: ["db.*"], subjects: ["user:dev/pat"] }],
    },
    schema: { inline: '{"properties":{"pool":{"maximum":9223372036854775807}}}' },
    historyRetention: { versions: 10, days: 30 },
    freeze: { from: "2098-01-01T00:00:30.000Z", until: "2099-01-01T00:00:30.000Z", reason: "Sale" },
  },
};

async function settingsOf(node: DevNode, path: string): Promise<Settings> {
  return (await node.call<Namespace>("ada", "GET", `/namespaces${path}`)).settings;
}

/** Access to secrets needs approval even in a new namespace. */
async function createApproved(node: DevNode, path: string, settings: object): Promise<void> {
  const { requestId } = await node.call<{ requestId: string }>("ada", "PUT", `/namespaces${path}`, settings);
  await node.decide(requestId, "approve");
}

/** Approves the request on the screen as Bob. */
async function approveShown(node: DevNode, page: Page): Promise<void> {
  await expectState(page, "Pending review");
  await node.decide(page.url().split("/").at(-1) ?? "", "approve");
  await expectState(page, "Published");
}

test("saving one tab changes no other setting @smoke", async ({ node, open }) => {
  const webhooks = EVERY_SETTING.webhooks.map((target) => ({ ...target, url: `${node.url}/hook` }));
  await createApproved(node, "/all", { ...EVERY_SETTING, webhooks });
  const page = await open("ada", "/settings/all");
  const expected = (await settingsOf(node, "/all")) as unknown as typeof EVERY_SETTING;
  expect(expected).toMatchObject({ governance: { inheritRoles: false, temporaryRoles: { length: 2 } } });
  const { governance } = expected;
  const fill = async (tab: string, label: string, text: string): Promise<void> => {
    await visit(page, `/settings/all?tab=${tab}`);
    await page.getByLabel(label, { exact: true }).first().fill(text);
    await button(page, "Save").click();
  };
  const expectSaved = async (): Promise<void> => {
    await expect(page.getByText("Saved", { exact: true })).toBeVisible();
    expect(await settingsOf(node, "/all")).toEqual(expected);
  };

  await fill("general", "Owner", (governance.owner = "eu@example.com"));
  await expectSaved();
  await fill("workflow", "Keys per request", String((governance.workflow.maxKeysPerRequest = 5)));
  await expectSaved();
  await fill("freeze", "Reason", (governance.freeze.reason = "Audit"));
  await expectSaved();

  await visit(page, "/settings/all?tab=roles");
  await expect(page.getByRole("group").filter({ hasText: "Ended" }).getByLabel("Subject")).toHaveValue(ENDED.subject);
  await inspect(page, "settings-temporary-roles");
  await button(page, "Add role").click();
  await page.keyboard.type("dev/vic");
  await button(page, "Save").click();
  await approveShown(node, page);
  governance.roles.viewer = expect.arrayContaining(["key:canary", "user:dev/vic"]) as unknown as string[];
  expect(await settingsOf(node, "/all")).toEqual(expected);

  await visit(page, "/settings/all?tab=webhooks");
  await page.getByLabel("Include the namespaces below").uncheck();
  await button(page, "Save").click();
  expected.webhooks = expected.webhooks.map((target) => ({ ...target, recursive: false }));
  await expectSaved();

  await visit(page, "/settings/all?tab=schema");
  await page.getByLabel("Source").selectOption("none");
  await button(page, "Save").click();
  await approveShown(node, page);
  expect(await settingsOf(node, "/all")).toEqual({ ...expected, governance: { ...governance, schema: undefined } });
});

test("the tabs that send all settings keep those that only a newer node knows", async ({ node, open }) => {
  await node.createNamespace("/newer");
  const page = await open("ada", "/cluster");
  const unknown = { quota: { keys: 5 }, governance: { legalHold: true, temporaryRoles: [{ ...LASTING, ticket: 7 }] } };
  await page.route(/\/namespaces\?/, async (route) => {
    const listed = (await (await route.fetch()).json()) as { items: Namespace[] };
    for (const item of listed.items) {
      item.settings = {
        ...item.settings,
        ...unknown,
        governance: { ...item.settings.governance, ...unknown.governance },
      };
    }
    await route.fulfill({ json: listed });
  });
  await page.reload();
  for (const [tab, label] of [
    ["general", "Inherit values, roles and schemas"],
    ["roles", "Inherit roles"],
  ] as const) {
    await visit(page, `/settings/newer?tab=${tab}`);
    await page.getByLabel(label).uncheck();
    const sent = page.waitForRequest((request) => request.method() === "PUT");
    await button(page, "Save").click();
    expect((await sent).postDataJSON()).toMatchObject(unknown);
  }
});

test("a role is granted for a time, and inherited roles are cut off after a question", async ({ node, open }) => {
  await node.createNamespace("/shop", { roles: { admin: ["user:dev/amy"], editor: ["user:dev/eve"] } });
  await node.createNamespace("/shop/vault");
  const page = await open("amy", "/settings/shop/vault?tab=roles");
  await button(page, "Add role").dblclick();
  await page.getByLabel("Subject").fill("dev/amy");
  await page.getByLabel("Role", { exact: true }).selectOption("secretReader");
  await page.getByLabel("Until").fill("2099-01-01T09:00");
  await page.getByLabel("Inherit roles").uncheck();
  await button(page, "Save").click();
  await expect(page.getByRole("dialog").getByRole("listitem")).toContainText([
    "dev/amy (you): admin becomes secretReader, once this is approved",
    "dev/eve: no longer editor, and no other role, once this is approved",
  ]);
  await inspect(page, "settings-access-losses");
  await button(page, "Save anyway").click();
  await expect(region(page, "Changes")).toContainText("user:dev/amy as secretReader until 2099-01-01T00:00");
  await approveShown(node, page);

  await visit(page, "/browse/shop/vault?tab=policy");
  await expect(region(page, "Roles").locator("tbody tr")).toHaveText([/dev\/amy.*secretReader Until/]);
  await visit(page, "/settings/shop/vault");
  await expect(page.getByText("Only admins can change this")).toBeVisible();
});

test("an admin who gives up her role is asked, and asked again if that has come to mean more", async ({
  node,
  open,
}) => {
  await node.createNamespace("/shop", { roles: { viewer: ["user:dev/amy"] } });
  const roles = { admin: ["user:dev/abe", "user:dev/amy"], editor: ["user:dev/eve"] };
  await node.createNamespace("/shop/eu", { roles });
  const page = await open("amy", "/settings/shop/eu?tab=roles");
  const subjects = page.getByLabel("Subject");
  await button(page, "Remove role 1").dblclick();
  await expect(subjects).toHaveCount(2);
  await button(page, "Discard edits").click();
  await expect(subjects).toHaveCount(3);
  await button(page, "Restore edits").click();
  await button(page, "Remove role 2").click();
  await button(page, "Save").dblclick();
  const dialog = page.getByRole("dialog");
  await expect(dialog).toContainText("You will no longer be an admin here");
  await expect(dialog).toContainText("dev/amy (you): admin becomes viewer, at once");

  await node.call("bob", "PUT", "/namespaces/shop:roles", { roles: {} });
  await button(page, "Save anyway").click();
  await expect(dialog).toContainText("Nothing was saved");
  await expect(dialog).toContainText("dev/amy (you): no longer admin, and no other role, at once");
  expect((await settingsOf(node, "/shop/eu")).governance.roles).toEqual(roles);

  await button(page, "Save anyway").click();
  await expect(page.getByText("Saved. You are no longer an admin of /shop/eu.")).toBeVisible();
  await inspect(page, "settings-role-given-up");
  expect((await settingsOf(node, "/shop/eu")).governance.roles).toEqual({ admin: ["user:dev/abe"] });
});

test("a recursive deletion ends only what its dialog has shown @smoke", async ({ node, open }) => {
  await node.createNamespace("/old");
  await node.createNamespace("/old/eu");
  await node.publish("/old/eu", { limit: 1 });
  const page = await open("ada", "/settings/old");
  await button(page, "Delete namespace").dblclick();
  const dialog = page.getByRole("dialog", { name: "Delete /old?" });
  await button(dialog, "Delete").click();
  await expect(dialog.getByRole("alert")).toBeVisible();
  await dialog.getByLabel("Also delete its values").check();
  await expect(dialog).toContainText("This ends 2 namespaces and 1 key");

  await node.publish("/old", { added: 1 });
  await button(dialog, "Delete everything").click();
  await expect(dialog.getByRole("alert")).toContainText("this list has changed");
  await expect(dialog).toContainText("This ends 2 namespaces and 2 keys");
  await inspect(page, "settings-delete");
  await button(dialog, "Delete everything").click();
  await expectState(page, "Pending review");
  await node.decide(page.url().split("/").at(-1) ?? "", "approve");
  await expect(settingsOf(node, "/old/eu")).rejects.toThrow("not-found");
});

test("the YAML for a ConfigNamespace has its temporary roles, and whether it inherits roles", async ({
  node,
  open,
}) => {
  const roles = { secretReader: ["user:dev/sue"] };
  await createApproved(node, "/owned", { governance: { roles, temporaryRoles: [ENDED] } });
  const page = await open("ada", "/cluster");
  // A node in dev mode has no operator.
  await page.route(/\/namespaces\?/, async (route) => {
    const listed = (await (await route.fetch()).json()) as { items: Namespace[] };
    const items = listed.items.map((item) => ({ ...item, managedBy: { kubernetesNamespace: "shop", name: "owned" } }));
    await route.fulfill({ json: { ...listed, items } });
  });
  await page.reload();
  const showYaml = async (): Promise<string> => {
    await button(page, "Show YAML").click();
    return region(page, "YAML to commit").locator("pre").innerText();
  };

  await visit(page, "/settings/owned?tab=roles");
  await page.getByLabel("Inherit roles").uncheck();
  expect(parse(await showYaml())).toHaveProperty("spec", { roles, temporaryRoles: [ENDED], inheritRoles: false });
  await button(page, "Remove role 2").click();
  expect(await showYaml()).toContain("# Remove temporaryRoles.");

  await visit(page, "/settings/owned?tab=workflow");
  await page.getByLabel("its own workflow").check();
  await page.getByLabel("Warnings").selectOption("warn");
  expect(parse(await showYaml())).toHaveProperty("spec.workflow.warnings", "warn");
});
