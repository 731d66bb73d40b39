// Every dialog that changes a value, against what applications then read. CONFMAN_SEED picks other histories.
import { expect, type Locator, type Page } from "@playwright/test";

import type { PublishRequest } from "../../src/api/types";
import { button, expectState, region, test, visit, waitForIdle } from "../support/fixtures";
import { inspect } from "../support/inspect";
import type { DevNode } from "../support/node";

const SEED = Number(process.env.CONFMAN_SEED ?? 1);
const READERS = ["canary", "other"] as const;
const UNDOABLE = { undoWindow: "1h" };

type Reader = (typeof READERS)[number];
type Served = Record<Reader, Record<string, string>>;

/** A namespace with the keys `level` and `mode`, and two applications that read it. */
class Team {
  private writes = 0;

  constructor(
    readonly node: DevNode,
    readonly path: string,
    private readonly apiKeys: Record<string, string>,
  ) {}

  async create(hasRollout: boolean): Promise<void> {
    const governance = {
      workflow: { minApprovers: 1 },
      roles: { viewer: READERS.map((name) => `key:${name}`) },
    };
    const rollout = { stages: [{ name: "canary", readers: ["key:canary"], soak: "1h" }], bake: "1h" };
    const settings = { governance, ...(hasRollout && { rollout }) };
    await this.node.call("ada", "POST", "/namespaces", { path: this.path, settings });
    await this.node.publish(this.path, { level: "base", mode: "base" });
    if (hasRollout) await this.deliver();
  }

  async allowInstantRollback(): Promise<void> {
    const [path, workflow] = [`/namespaces${this.path}:workflow`, { minApprovers: 1, rollback: "instant" }];
    const { requestId } = await this.node.call<{ requestId: string }>("ada", "PUT", path, { workflow });
    await this.node.decide(requestId, "approve");
  }

  publish(key: string, terms: object = {}): Promise<PublishRequest> {
    return this.node.publish(this.path, { [key]: `value-${++this.writes}` }, undefined, terms);
  }

  async standby(key: string): Promise<PublishRequest> {
    return this.publish(key, { standby: `switch-${this.writes}` });
  }

  async activate({ id }: PublishRequest): Promise<void> {
    await this.node.call("bob", "POST", `/publish-requests/${id}/activate`, {});
  }

  async decide(action: string, user = "bob", more: object = {}): Promise<void> {
    await this.node.call(user, "POST", `/rollouts${this.path}`, { action, ...more });
  }

  /** Two people skip the stage, and then the bake. */
  async deliver(): Promise<void> {
    for (const user of ["ada", "bob", "ada", "bob"]) await this.decide("promote", user, { full: true });
  }

  async served(): Promise<Served> {
    const read = async (reader: Reader): Promise<Record<string, string>> => {
      const headers = { Authorization: `Bearer ${this.apiKeys[reader] ?? ""}` };
      const response = await fetch(`${this.node.url}/api/v1/effective${this.path}?plain=true`, { headers });
      if (!response.ok) throw new Error(await response.text());
      return (await response.json()) as Record<string, string>;
    };
    return { canary: await read("canary"), other: await read("other") };
  }
}

async function teamsOn(node: DevNode): Promise<(hasRollout: boolean) => Promise<Team>> {
  const apiKeys: Record<string, string> = {};
  for (const name of READERS) {
    apiKeys[name] = (await node.call<{ key: string }>("ada", "POST", "/keys", { name, environment: "dev" })).key;
  }
  let teams = 0;
  return async (hasRollout) => {
    const team = new Team(node, `/team-${++teams}`, apiKeys);
    await team.create(hasRollout);
    return team;
  };
}

interface Dialog {
  name: string;
  needsRollout?: boolean;
  /** Adds the change to act on, and returns how to open the dialog. Throws if the history does not allow that. */
  prepare: (team: Team) => Promise<(page: Page) => Promise<void>>;
  confirm: string;
}

const SUBMIT = "Submit for review";

function press(path: string, ...labels: string[]): (page: Page) => Promise<void> {
  return async (page) => {
    await visit(page, path);
    for (const label of labels) await button(page, label).first().click();
  };
}

async function offers({ node }: Team, { id }: PublishRequest, action: string): Promise<string> {
  const { actions = [] } = await node.call<PublishRequest>("ada", "GET", `/publish-requests/${id}`);
  if (!actions.some((offered) => offered.action === action)) throw new Error(`${action} is not offered`);
  return `/requests/${id}`;
}

async function running(team: Team, terms: object = {}): Promise<PublishRequest> {
  const request = await team.publish("level", terms);
  await team.decide("promote", "bob", { request: request.id });
  return request;
}

function rollback(name: string, confirm: string): Dialog {
  const prepare: Dialog["prepare"] = async (team) => {
    if (confirm !== SUBMIT) await team.allowInstantRollback();
    await team.publish("level", { expiresAfter: "1h" });
    await team.node.call("ada", "POST", `/rollback${team.path}/level?dryRun=true`, { toVersion: 1 });
    return press(`/history${team.path}?key=level`, "Roll back to version 1");
  };
  return { name, confirm, prepare };
}

const DIALOGS: Dialog[] = [
  {
    name: "undo of a temporary value",
    confirm: "Undo now",
    prepare: async (team) => {
      await team.publish("level", { expiresAfter: "2h" });
      return press(await offers(team, await team.publish("level", { expiresAfter: "1h" }), "undo"), "Take back");
    },
  },
  {
    name: "undo beneath a temporary value",
    confirm: "Undo now",
    prepare: async (team) => {
      const request = await team.publish("level", UNDOABLE);
      await team.publish("level", { expiresAfter: "1h" });
      return press(await offers(team, request, "undo"), "Take back");
    },
  },
  {
    name: "revert",
    confirm: SUBMIT,
    prepare: async (team) =>
      press(await offers(team, await team.publish("level", UNDOABLE), "revert"), "Take back", "Revert instead"),
  },
  rollback("instant rollback", "Roll back now, without review"),
  rollback("requested rollback", SUBMIT),
  {
    name: "restore",
    confirm: SUBMIT,
    prepare: async (team) => {
      // The field takes whole seconds.
      const time = Math.ceil(Date.now() / 1000) * 1000;
      await expect.poll(() => Date.now(), { intervals: [50] }).toBeGreaterThan(time);
      await team.publish("level");
      const body = { namespace: team.path, restoreTo: new Date(time).toISOString() };
      await team.node.call("ada", "POST", "/publish-requests?dryRun=true", body);
      return async (page) => {
        await press(`/activity${team.path}`, "Restore to a time")(page);
        const inTokyo = new Date(time + 9 * 3_600_000).toISOString().slice(0, 19).replace(/:00$/, "");
        await page.getByRole("dialog").getByLabel("Time").fill(inTokyo);
        await button(page, "Preview changes").click();
      };
    },
  },
  {
    name: "activation",
    confirm: "Activate",
    prepare: async (team) => press(await offers(team, await team.standby("level"), "activate"), "Activate"),
  },
  {
    name: "end of an activation",
    confirm: "End now",
    prepare: async (team) => {
      const standby = await team.standby("level");
      await team.activate(standby);
      return press(await offers(team, standby, "deactivate"), "End now");
    },
  },
  {
    name: "promotion",
    needsRollout: true,
    confirm: "Promote",
    prepare: async (team) => {
      const path = await offers(team, await team.publish("level"), "promote");
      return async (page) => {
        await visit(page, path);
        await button(page.getByRole("listitem").filter({ hasText: "This request" }), "Promote").click();
      };
    },
  },
  {
    name: "skip",
    needsRollout: true,
    confirm: "Promote early",
    prepare: async (team) => {
      const request = await running(team);
      await team.decide("promote", "bob", { full: true });
      const path = await offers(team, request, "promote");
      return async (page) => {
        await visit(page, path);
        await button(page.getByRole("listitem").filter({ hasText: "This request" }), "Promote early").click();
        await page.getByLabel("Skip all remaining stages").check();
        await expect(page.getByRole("dialog")).toContainText("Nobody else is needed");
      };
    },
  },
  {
    name: "abort",
    needsRollout: true,
    confirm: "Abort now",
    prepare: async (team) =>
      press(await offers(team, await running(team, UNDOABLE), "abort"), "Take back", "Abort instead"),
  },
];

/** A linear congruential generator. Returns a number below `limit`. */
function generator(seed: number): (limit: number) => number {
  let state = seed;
  return (limit) => {
    state = (Math.imul(state, 1_664_525) + 1_013_904_223) >>> 0;
    return (state >>> 16) % limit;
  };
}

/** The node refuses some steps, such as an abort without a rollout, which then add nothing. */
async function addHistory(team: Team, random: (limit: number) => number): Promise<void> {
  const steps: ((key: string) => Promise<unknown>)[] = [
    (key) => team.publish(key, UNDOABLE),
    (key) => team.publish(key, { expiresAfter: "3h" }),
    async (key) => team.activate(await team.standby(key)),
    () => team.decide("promote"),
    () => team.decide("abort"),
    () => team.deliver(),
  ];
  for (let left = 6; left > 0; left--) {
    await steps[random(steps.length)]?.(random(3) > 0 ? "level" : "mode").catch(() => undefined);
  }
}

/** What the dialog says that each reader has now and gets afterwards. It promises that all other keys stay. */
async function promised(dialog: Locator, now: Served): Promise<{ before: Served; after: Served }> {
  const [before, after] = [structuredClone(now), structuredClone(now)];
  const section = dialog.getByRole("region", { name: "What applications get" });
  const isStaged = await section.isVisible();
  for (const reader of READERS) {
    const name = reader === "canary" ? /^All applications|in stage canary$/ : /^(All|The other) applications/;
    for (const key of Object.keys(now[reader])) {
      const row = isStaged
        ? section.getByRole("group", { name }).locator("dl > div").filter({ hasText: key })
        : dialog.getByRole("region", { name: "Changes" }).getByLabel(key, { exact: true });
      const [[old], [next], [kept]] = await Promise.all([
        row.getByRole("deletion").allInnerTexts(),
        row.getByRole("insertion").allInnerTexts(),
        row.locator("dd > span.mono").allInnerTexts(),
      ]);
      before[reader][key] = old ?? kept ?? now[reader][key] ?? "";
      after[reader][key] = next ?? kept ?? now[reader][key] ?? "";
    }
  }
  return { before, after };
}

/** Confirms the open dialog, and checks that readers get what it has promised. */
async function confirmAsPromised(page: Page, team: Team, { name, confirm }: Dialog): Promise<void> {
  const dialog = page.getByRole("dialog");
  await expect(button(dialog, confirm)).toBeEnabled();
  await waitForIdle(page);
  const now = await team.served();
  const { before, after } = await promised(dialog, now);
  expect(now, `${name}, before`).toEqual(before);

  await button(dialog, confirm).click();
  await expect(dialog).toBeHidden();
  await expect(page.getByRole("status", { name: "Announcement" })).toContainText(`in ${team.path}.`);
  if (confirm === SUBMIT) {
    await expectState(page, "Pending review");
    await team.node.decide(page.url().split("/").at(-1) ?? "", "approve");
  }
  expect(await team.served(), `${name}, seed ${SEED}`).toEqual(after);
}

test("applications get what each dialog promises, after any history", async ({ node, open }) => {
  const [newTeam, random] = [await teamsOn(node), generator(SEED)];
  const page = await open("ada", "/");
  for (const dialog of DIALOGS) {
    let prepared;
    for (let tries = 0; !prepared; tries++) {
      expect(tries, `some history allows the ${dialog.name}`).toBeLessThan(20);
      const team = await newTeam(dialog.needsRollout ?? random(2) > 0);
      await addHistory(team, random);
      prepared = await dialog.prepare(team).then(
        (show) => ({ team, show }),
        () => undefined,
      );
    }
    await prepared.show(page);
    await confirmAsPromised(page, prepared.team, dialog);
  }
});

test("each dialog is refused after a change that it has not shown, and then shows it @smoke", async ({
  node,
  open,
}) => {
  const newTeam = await teamsOn(node);
  const page = await open("ada", "/");
  // Without events, only the node can notice the change.
  await page.route("**/api/v1/watch**", (route) => route.abort());
  const teams = [];
  for (const each of DIALOGS) teams.push({ each, team: await newTeam(each.needsRollout ?? false) });
  await page.reload();
  const dialog = page.getByRole("dialog");
  for (const { each, team } of teams) {
    await (
      await each.prepare(team)
    )(page);
    await dialog.getByLabel("Reason").fill("It crashes");
    await expect(button(dialog, each.confirm)).toBeEnabled();
    await waitForIdle(page);

    await team.publish("level", { expiresAfter: "30m" });
    const unseen = await team.served();
    await button(dialog, each.confirm).click();
    const accept = button(dialog, "I have checked it");
    await expect(accept.or(dialog.getByRole("alert")), each.name).toBeVisible();
    await expect(button(dialog, each.confirm)).toBeDisabled();
    await expect(dialog.getByLabel("Reason")).toHaveValue("It crashes");
    expect(await team.served(), each.name).toEqual(unseen);

    if (await accept.isVisible()) {
      await accept.click();
      await confirmAsPromised(page, team, each);
    } else {
      await page.keyboard.press("Escape");
    }
  }
});

test("Take back stays open with its reason while the rollout moves on", async ({ node, open }) => {
  const team = await (await teamsOn(node))(true);
  const { id } = await running(team, UNDOABLE);
  const page = await open("ada", "/");
  const [item, dialog] = [page.getByRole("article", { name: `in ${team.path}` }), page.getByRole("dialog")];
  await button(item, "Take back").click();
  await dialog.getByLabel("Reason").fill("It crashes");
  await expect(dialog).toContainText(/in stage canary.*value-1 → base.*The other applications.*stays base/);
  await inspect(page, "take-back");

  await team.decide("promote", "bob");
  await expect(item).toContainText("dev/bob has asked to skip");
  await team.decide("promote", "ada");
  await expect(button(dialog, "I have checked it")).toBeVisible();
  await expect(dialog).toContainText(/All applications.*value-1 → base/);
  await inspect(page, "take-back-changed");
  await button(dialog, "Abort instead").click();
  await expect(dialog.getByLabel("Reason")).toHaveValue("It crashes");

  await button(dialog, "Revert instead").click();
  await expect(dialog.getByLabel("Reason")).toHaveValue("It crashes");
  await inspect(page, "take-back-revert");
  await button(dialog, SUBMIT).click();
  await expectState(page, "Pending review");
  await inspect(page, "announcement");
  await press(`/requests/${id}`, "Take back", "Revert instead")(page);
  await expect(dialog).toContainText("A revert is pending");
  await expect(button(dialog, SUBMIT)).toBeHidden();

  await visit(page, `/history${team.path}?key=level`);
  await expect(page.getByRole("listitem").filter({ hasText: "Version 2" })).toContainText(/Current.*Baking/);
});

test("Reject asks before it closes an approved standby change", async ({ node, open }) => {
  const team = await (await teamsOn(node))(false);
  const standby = await team.standby("level");
  await team.activate(standby);
  const page = await open("bob", `/requests/${standby.id}`);
  await page.getByLabel("Comment", { exact: true }).fill("No longer safe");
  await button(region(page, "Your review"), "Reject").click();
  await expect(page.getByRole("dialog")).toContainText("It is active");
  await inspect(page, "reject-standby");
  await button(page.getByRole("dialog"), "Reject").click();
  await expectState(page, "Rejected");
});

test("End shows and ends each activation of an edited standby change in turn", async ({ node, open }) => {
  const team = await (await teamsOn(node))(false);
  await team.activate(await team.publish("level", { standby: "shed" }));
  const edited = await team.publish("mode", { standby: "shed" });
  await team.activate(edited);
  const page = await open("ada", `/requests/${edited.id}`);
  const dialog = page.getByRole("dialog");
  await button(page, "End now").click();
  await dialog.getByLabel("Reason").fill("It is over");
  await expect(dialog).toContainText(/level.*value-1 → base.*oldest of 2 activations/);
  await inspect(page, "end-activations");

  await button(dialog, "End now").dblclick();
  await expect(dialog).toContainText(/mode.*value-2 → base/);
  await expect(dialog.getByLabel("Reason")).toHaveValue("It is over");
  expect((await team.served()).other).toEqual({ level: "base", mode: "value-2" });
  await button(dialog, "End now").click();
  await expect(dialog).toBeHidden();
  expect((await team.served()).other).toEqual({ level: "base", mode: "base" });
});
