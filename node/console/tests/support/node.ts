// A real node in dev mode, and its HTTP API for arranging what a test needs.
import { spawn } from "node:child_process";
import { once } from "node:events";
import { join } from "node:path";
import { createInterface } from "node:readline";

import type { PublishRequest } from "../../src/api/types";
import type { Config } from "../../src/auth/session";
import type { Terms } from "../../src/terms";

export type User = "ada" | "bob";

export function requiredEnv(name: string): string {
  const value = process.env[name];
  if (!value) throw new Error(`Set ${name}, or run the tests with e2e/scripts/console.`);
  return value;
}

export function nodeBinary(): string {
  return join(requiredEnv("CONFMAN_BINARIES"), "confman-node");
}

export class DevNode {
  private constructor(
    readonly url: string,
    private readonly config: Config,
    readonly stop: () => Promise<void>,
  ) {}

  static async start(): Promise<DevNode> {
    const child = spawn(nodeBinary(), ["dev", "--port", "0"], {
      env: { ...process.env, CONFMAN_LOG: "error" },
      stdio: ["ignore", "pipe", "inherit"],
    });
    const exited = once(child, "exit");
    process.once("exit", () => child.kill());
    const stop = async (): Promise<void> => {
      child.kill();
      await exited;
    };
    for await (const line of createInterface(child.stdout)) {
      const url = /ready at (http:\/\/[\d.:]+)/.exec(line)?.[1];
      if (url) return new DevNode(url, (await (await fetch(`${url}/ui/config.json`)).json()) as Config, stop);
    }
    await exited;
    throw new Error("The node exited before it was ready.");
  }

  token(user: User): string {
    return this.config.users?.find(({ name }) => name === user)?.token ?? "";
  }

  async call<T>(user: User, method: string, path: string, body?: unknown): Promise<T> {
    const response = await fetch(`${this.url}/api/v1${path}`, {
      method,
      headers: { Authorization: `Bearer ${this.token(user)}`, "Content-Type": "application/json" },
      body: JSON.stringify(body),
    });
    const text = await response.text();
    if (!response.ok) throw new Error(`${method} ${path}: ${text}`);
    return JSON.parse(text || "null") as T;
  }

  /** It needs one approval, unless `governance` says otherwise. */
  async createNamespace(path: string, governance: object = {}, description?: string): Promise<void> {
    const settings = { description, governance: { workflow: { minApprovers: 1 }, ...governance } };
    await this.call("ada", "POST", "/namespaces", { path, settings });
  }

  /** As Ada. An undefined value deletes the key. */
  submit(
    namespace: string,
    values: Record<string, unknown>,
    reason?: string,
    terms: Terms = {},
  ): Promise<PublishRequest> {
    const changes = Object.entries(values).map(([key, value]) =>
      value === undefined ? { key, operation: "Delete" } : { key, value },
    );
    return this.call("ada", "POST", "/publish-requests", { namespace, changes, reason, ...terms });
  }

  /** As Bob. */
  async decide(id: string, action: string, comment?: string): Promise<void> {
    const { digest } = await this.call<PublishRequest>("bob", "GET", `/publish-requests/${id}`);
    await this.call("bob", "POST", `/publish-requests/${id}/${action}`, { digest, comment });
  }

  async publish(
    namespace: string,
    values: Record<string, unknown>,
    reason?: string,
    terms?: Terms,
  ): Promise<PublishRequest> {
    const request = await this.submit(namespace, values, reason, terms);
    await this.decide(request.id, "approve");
    return request;
  }

  /** The effective values. */
  async values(namespace: string): Promise<Record<string, unknown>> {
    const page = await this.call<{ items: { key: string; value: unknown }[] }>("ada", "GET", `/effective${namespace}`);
    return Object.fromEntries(page.items.map(({ key, value }) => [key, value]));
  }
}
