// A value changes only where somebody edits it. The results are read over HTTP, with their types.
import { expect, type Page } from "@playwright/test";

import type { EffectiveValue, PublishRequest } from "../../src/api/types";
import {
  addKey,
  button,
  diffOf,
  expectState,
  region,
  replaceText,
  test,
  visit,
  waitForIdle,
} from "../support/fixtures";
import { inspect } from "../support/inspect";
import type { DevNode } from "../support/node";

interface Typed {
  type: string;
  value: unknown;
}

const text = (value: string): Typed => ({ type: "string", value });

const SAMPLES = {
  array: { type: "json", value: [1, "1", null, [], 1e21] },
  "big-number": { type: "number", value: 2 ** 53 },
  "big-text": text("9223372036854775807"),
  binary: { type: "binary", value: "AP8NCg==" },
  boolean: { type: "boolean", value: false },
  "boolean-text": text("True"),
  crlf: text("a\r\nb\r\n"),
  "crlf-mixed": text("a\r\nb\nc\r"),
  decimal: { type: "number", value: 1.1 },
  "decimal-text": text("1.10"),
  empty: text(""),
  exponent: { type: "number", value: 1e21 },
  "exponent-text": text("1e3"),
  line: text("db-1\n"),
  lines: text("a\n\n  b"),
  "lines-ended": text("a\nb\n"),
  null: { type: "null", value: null },
  object: { type: "json", value: { "10": "1.10", "9": { empty: {}, text: "a\n" } } },
  reference: { type: "secret-ref", value: "vault://shop/db#url" },
  "reference-text": text("env://HOME"),
} satisfies Record<string, Typed>;
const KEYS = Object.keys(SAMPLES);

async function publish(node: DevNode, namespace: string, values: Record<string, Typed>): Promise<string> {
  const members: Record<string, string> = { binary: "binary", "secret-ref": "secretRef" };
  const changes = Object.entries(values).map(([key, { type, value }]) => ({ key, [members[type] ?? "value"]: value }));
  const { id } = await node.call<PublishRequest>("ada", "POST", "/publish-requests", { namespace, changes });
  await node.decide(id, "approve");
  return id;
}

async function ownValues(node: DevNode, namespace: string): Promise<Record<string, Typed>> {
  const { items } = await node.call<{ items: EffectiveValue[] }>("ada", "GET", `/effective${namespace}`);
  const own = items.filter(({ origin }) => origin === namespace);
  return Object.fromEntries(own.map(({ key, type, value }) => [key, { type, value }]));
}

/** The child `/shop/eu` inherits the samples, so that it stores even those that an edit leaves as they are. */
async function addSamples(node: DevNode): Promise<string> {
  await node.createNamespace("/shop");
  await node.createNamespace("/shop/eu");
  return publish(node, "/shop", SAMPLES);
}

async function submitAndApprove(page: Page, node: DevNode): Promise<void> {
  await button(page, "Submit for review").click();
  await expectState(page, "Pending review");
  await node.decide(page.url().split("/").at(-1) ?? "", "approve");
}

async function drop(page: Page, name: string, content: string): Promise<void> {
  const dataTransfer = await page.evaluateHandle(
    (file) => {
      const transfer = new DataTransfer();
      transfer.items.add(new File([file.content], file.name));
      return transfer;
    },
    { name, content },
  );
  await page.locator("body").dispatchEvent("drop", { dataTransfer });
}

test("values of every type pass the editor and a draft unchanged @smoke", async ({ node, open }) => {
  await addSamples(node);
  const page = await open("ada", "/edit/shop/eu");
  for (const key of KEYS) {
    const editor = await addKey(page, key);
    if (key === "binary") continue;
    await editor.press("ControlOrMeta+End");
    await editor.press("x");
    await editor.press("Backspace");
  }
  await button(page, "Save draft").click();
  await expect(page.getByText("All keys saved")).toBeVisible();

  // Another browser has only the drafts. Its edit makes it save one of them again.
  const other = await open("ada", "/edit/shop/eu?key=line");
  await other.getByLabel("Value of line", { exact: true }).press("x");
  await other.keyboard.press("Backspace");
  await submitAndApprove(other, node);
  expect(await ownValues(node, "/shop/eu")).toEqual(SAMPLES);
});

const flat = ({ value }: Typed): string =>
  typeof value === "string" ? JSON.stringify(value).slice(1, -1) : JSON.stringify(value);
const FILES: Record<string, (key: string, sample: Typed) => string> = {
  ".env": (key, sample) => `${key}=${typeof sample.value === "string" ? `"${flat(sample)}"` : `'${flat(sample)}'`}`,
  "app.properties": (key, sample) => `${key}=${flat(sample).replaceAll(String.raw`a\n"`, String.raw`a\\n"`)}`,
  "app.yaml": (key, { value }) => `"${key}": ${JSON.stringify(value)}`,
};

for (const [name, lineOf] of Object.entries(FILES)) {
  test(`values of every type pass an import of ${name} unchanged`, async ({ node, open }) => {
    await addSamples(node);
    const page = await open("ada", "/edit/shop/eu");
    const lines = Object.entries(SAMPLES).map(([key, sample]) => lineOf(key, sample));
    await drop(page, name, lines.join("\n"));
    await button(page, `Add ${KEYS.length} keys to the edit`).click();
    await submitAndApprove(page, node);
    expect(await ownValues(node, "/shop/eu")).toEqual(SAMPLES);
  });
}

test("values of every type pass promotion and rollback unchanged", async ({ node, open }) => {
  const id = await addSamples(node);
  for (const path of ["/promoted", "/compared"]) await node.createNamespace(path);
  const page = await open("ada", `/requests/${id}`);
  await button(page, "Promote to…").click();
  await page.getByLabel("Target", { exact: true }).selectOption("/promoted");
  await submitAndApprove(page, node);
  expect(await ownValues(node, "/promoted")).toEqual(SAMPLES);

  await visit(page, "/compare?from=/shop&to=/compared");
  for (const key of KEYS) await page.getByLabel(`Promote ${key}`, { exact: true }).check();
  await button(page, `Promote ${KEYS.length} keys`).click();
  await submitAndApprove(page, node);
  expect(await ownValues(node, "/compared")).toEqual(SAMPLES);

  const mistake = {
    ...Object.fromEntries(KEYS.map((key) => [key, text("x")])),
    reference: text("vault://shop/db#url"),
  };
  await visit(page, `/requests/${await publish(node, "/shop", mistake)}`);
  await expect(diffOf(page, "reference")).toContainText("secret-ref → string");
  await button(page, "Take back").click();
  await expect(diffOf(page, "reference").getByRole("insertion").last()).toBeVisible();
  await submitAndApprove(page, node);
  expect(await ownValues(node, "/shop")).toEqual(SAMPLES);

  await publish(node, "/promoted", mistake);
  for (const key of ["binary", "crlf", "decimal-text", "null", "reference"] as const) {
    await visit(page, `/history/promoted?key=${key}`);
    await button(page, "Roll back to version 1").click();
    await submitAndApprove(page, node);
    expect((await ownValues(node, "/promoted"))[key]).toEqual(SAMPLES[key]);
  }
});

test("a diff shows a change of the type or the final newline", async ({ node, open }) => {
  await addSamples(node);
  const changed = { line: text("db-1"), reference: text(SAMPLES.reference.value), crlf: text("a\nb\n") };
  const page = await open("bob", `/requests/${await publish(node, "/shop", changed)}`);
  await expect(diffOf(page, "reference").locator(".value")).toHaveText([/\(secret-ref\)$/, /\(string\)$/]);
  await expect(diffOf(page, "line")).toContainText("Final newline removed");
  await expect(diffOf(page, "crlf")).toContainText("Only line endings differ");
  await inspect(page, "subtle-diff");
});

test("Enter after one line and a choice from a list change nothing else", async ({ node, open }) => {
  const level = { "x-confman-allowed-values": { "1": "Low", "2": "High", auto: "By load" } };
  await node.createNamespace("/shop", { schema: { inline: JSON.stringify({ properties: { level } }) } });
  await node.publish("/shop", { level: 1 });
  const page = await open("ada", "/edit/shop?key=level");
  await page.getByLabel("Allowed values of level").selectOption("auto: By load");
  await page.getByLabel("Allowed values of level").selectOption("2: High");
  for (const [key, typed] of Object.entries({ host: "db-1\n", kept: "on\n", file: "a\nb\n" })) {
    await (await addKey(page, key)).pressSequentially(typed);
  }
  await button(region(page, "kept"), "Keep the newline").click();
  await expect(region(page, "host")).toContainText("The newline at the end is not stored.");
  await inspect(page, "final-newline");
  await submitAndApprove(page, node);
  expect(await node.values("/shop")).toEqual({ level: 2, host: "db-1", kept: "on\n", file: "a\nb\n" });
});

test("an import takes the file that was dropped last, and marks a bad key among many", async ({ node, open }) => {
  const patternProperties = { "^n": { type: "integer", maximum: 100 } };
  await node.createNamespace("/shop", { schema: { inline: JSON.stringify({ patternProperties }) } });
  const page = await open("ada", "/edit/shop");
  await drop(page, "app.yaml", "first: 1");
  await expect(button(page, "Add 1 key to the edit")).toBeEnabled();
  const values = Object.fromEntries(Array.from({ length: 42 }, (_, at) => [`n${at + 10}`, at]));
  await drop(page, "app.yaml", JSON.stringify({ ...values, n50: 500 }));
  await button(page, "Add 42 keys to the edit").click();
  await expect(region(page, "n50")).toContainText("Invalid");
  await button(page, "Fix n50").click();
  await expect(page.getByLabel("Value of n50")).toBeFocused();
  await inspect(page, "invalid-key");

  // This one is refused before any schema sees it.
  await replaceText(page.getByLabel("Value of n50"), "9007199254740993");
  await expect(region(page, "n50")).toContainText("cannot be carried exactly");
  await replaceText(page.getByLabel("Value of n50"), "40");
  await submitAndApprove(page, node);
  expect(await node.values("/shop")).toEqual(values);
});

test("a double click adds or discards one edit, and discarding can be undone", async ({ node, open }) => {
  await node.createNamespace("/shop");
  await node.publish("/shop", { a: "1", b: "2", c: "3", d: "4" });
  const page = await open("ada", "/edit/shop");
  const editors = page.getByLabel(/^Value of /);
  /** The second click hits whichever button has moved under the pointer. */
  const doubleClick = async (first: string, second: string): Promise<void> => {
    await button(page, first).click();
    await button(page, second).dispatchEvent("click", { detail: 2 });
  };
  await doubleClick("Edit a", "Edit b");
  await expect(editors).toHaveCount(1);
  await replaceText(await addKey(page, "b"), "typed");
  await doubleClick("Discard the edit of b", "Discard the edit of a");
  await expect(editors).toHaveText(["1"]);
  await inspect(page, "discarded-edit");
  await button(page, "Restore b").click();
  await expect(editors).toHaveText(["typed", "1"]);
});

test("deleting an override shows the inherited value, and new settings clear no field", async ({ node, open }) => {
  await node.createNamespace("/shop");
  await node.createNamespace("/shop/eu");
  await node.publish("/shop", { timeout: 30 });
  await node.publish("/shop/eu", { timeout: 3 });
  const page = await open("ada", "/edit/shop/eu?key=timeout");
  await button(page, "Delete key").click();
  await expect(region(page, "timeout")).toContainText("inherited again: 3 → 30 (from /shop)");
  await inspect(page, "deleted-override");

  await page.getByLabel("Key to add or change").fill("half-typed");
  const inline = JSON.stringify({ properties: { timeout: { description: "In seconds" } } });
  await node.call("ada", "PUT", "/namespaces/shop/eu:schema", { schema: { inline } });
  await expect(region(page, "timeout")).toContainText("In seconds");
  await expect(page.getByLabel("Key to add or change")).toHaveValue("half-typed");
});

test("a conflict that appears during a promotion keeps its reason", async ({ node, open }) => {
  for (const path of ["/trial", "/live"]) await node.createNamespace(path);
  const { id } = await node.publish("/trial", { host: "db-1", port: 80 });
  const page = await open("ada", `/requests/${id}`);
  await button(page, "Promote to…").click();
  await page.getByLabel("Target", { exact: true }).selectOption("/live");
  const reason = page.getByRole("dialog").getByLabel("Reason");
  await reason.fill("Tested for a week");
  await node.publish("/live", { port: 81 });
  await page.getByLabel("Promote only the 1 key without a conflict").check();
  await expect(reason).toHaveValue("Tested for a week");
  await submitAndApprove(page, node);
  expect(await node.values("/live")).toEqual({ host: "db-1", port: 81 });
});

test("the schema editor keeps digits, and shows the dry run's warnings after a reload too", async ({ node, open }) => {
  const inline = '{"properties":{"id":{"type":"integer","maximum":9223372036854775807}}}';
  await node.createNamespace("/shop", { schema: { inline } });
  await node.publish("/shop", { limit: "500" });
  const page = await open("ada", "/settings/shop?tab=schema");
  const dryRun = region(page, "Dry run");
  await expect(page.getByText("removing a schema needs")).toBeVisible();
  await expect(dryRun).toContainText("Live values and open requests match");

  await page.getByLabel("JSON Schema").press("ControlOrMeta+Home");
  await page.keyboard.press("ArrowDown");
  await page.keyboard.press("End");
  await page.keyboard.insertText('"limit": {"maximun": 100},');
  await expect(dryRun).toContainText("write maximum");
  await expect(dryRun).not.toContainText("requests match");

  // A maximum does not apply to text.
  for (let left = 'n": 100},'.length; left > 0; left--) await page.keyboard.press("Backspace");
  await page.keyboard.insertText('m": 100},');
  await expect(dryRun).toContainText("IneffectiveKeyword");
  await expect(dryRun).not.toContainText("requests match");
  await inspect(page, "schema-warnings");
  await button(page, "Save").click();
  await expectState(page, "Pending review");
  await node.decide(page.url().split("/").at(-1) ?? "", "approve");
  await page.goto(`${node.url}/ui/settings/shop?tab=schema`);
  await expect(dryRun).toContainText("IneffectiveKeyword");
  const stored = await node.call("ada", "GET", "/namespaces/shop");
  expect(JSON.stringify(stored)).toMatch(/limit.*9223372036854775807/);
});

test("a schema's warning shows once after Save, and Browse keeps a stored schema's digits", async ({ node, open }) => {
  await node.createNamespace("/shop");
  const page = await open("ada", "/settings/shop?tab=schema");
  await page.getByLabel("Source").selectOption("inline");
  await replaceText(page.getByLabel("JSON Schema"), '{"properties": {"limit": {"type": "string", "maximum": 5}}}');
  await expect(region(page, "Dry run")).toContainText("IneffectiveKeyword");
  await button(page, "Save").click();
  await expect(page.getByText("Saved", { exact: true })).toBeVisible();
  await waitForIdle(page);
  await expect(page.getByText("IneffectiveKeyword")).toHaveCount(1);

  await node.createNamespace("/ids");
  const schema = '{"properties":{"schema":{"maximum":9223372036854775807}},"title":"IDs"}';
  const headers = { Authorization: `Bearer ${node.token("ada")}`, "Content-Type": "application/json" };
  await fetch(`${node.url}/api/v1/schemas/ids`, { method: "PUT", headers, body: schema });
  await node.call("ada", "PUT", "/namespaces/ids:schema", { schema: { stored: { path: "/ids", revision: 1 } } });
  await visit(page, "/browse/ids?tab=policy");
  await expect(page.locator("pre")).toContainText(/"maximum": 9223372036854775807.*"title": "IDs"\s*\}$/s);
});

test("a promotion stays open when its request is undone", async ({ node, open }) => {
  for (const path of ["/trial", "/live"]) await node.createNamespace(path);
  const { id } = await node.publish("/trial", { port: 80 }, undefined, { undoWindow: "1h" });
  const page = await open("ada", `/requests/${id}`);
  await button(page, "Promote to…").click();
  await page.getByLabel("Target", { exact: true }).selectOption("/live");
  await page.getByRole("dialog").getByLabel("Reason").fill("Tested for a week");
  await expect(button(page, "Submit for review")).toBeEnabled();
  await node.decide(id, "undo");
  await expect(button(page, "Promote to…")).toBeHidden();
  await expect(page.getByRole("dialog").getByRole("alert")).toContainText("undone");
  await expect(button(page, "Submit for review")).toBeHidden();
});

test("a promotion from Compare stays open when the last difference goes", async ({ node, open }) => {
  for (const path of ["/trial", "/live"]) await node.createNamespace(path);
  await node.publish("/trial", { port: 80 });
  const page = await open("ada", "/compare?from=/trial&to=/live");
  await page.getByLabel("Promote port").check();
  await button(page, "Promote 1 key").click();
  const reason = page.getByRole("dialog").getByLabel("Reason");
  await reason.fill("Tested for a week");
  await node.publish("/live", { port: 80 });
  await expect(page.getByLabel("Promote port")).toBeHidden();
  await expect(reason).toHaveValue("Tested for a week");
  await expect(button(page, "Submit for review")).toBeDisabled();
});
