// A real node in dev mode, and its HTTP API for arranging what a test needs.
import { execFileSync, spawn } from "node:child_process";
import { createPrivateKey, sign } from "node:crypto";
import { once } from "node:events";
import { mkdtempSync, readFileSync, rmSync } from "node:fs";
import { connect } from "node:net";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { createInterface } from "node:readline";

import type { PublishRequest } from "../../src/api/types";
import type { Terms } from "../../src/terms";

/** The NAME of `user:dev/NAME`. Sample users are root admins; anybody else has only the roles that a test grants. */
export type User = string;
export const SAMPLE_USERS: User[] = ["ada", "bob"];

const ED25519_PKCS8_HEADER = Buffer.from("302e020100300506032b657004220420", "hex");

export function requiredEnv(name: string): string {
  const value = process.env[name];
  if (!value) throw new Error(`Set ${name}, or run the tests with e2e/build/console.`);
  return value;
}

export function nodeBinary(): string {
  return join(requiredEnv("CONFMAN_BINARIES"), "confman-node");
}

export class DevNode {
  url = "";
  private readonly directory = mkdtempSync(join(tmpdir(), "confman-console-"));
  private kill?: () => Promise<void>;

  static async start(...flags: string[]): Promise<DevNode> {
    const node = new DevNode();
    await node.launch("0", flags);
    return node;
  }

  async stop(): Promise<void> {
    await this.kill?.();
    rmSync(this.directory, { recursive: true });
  }

  /** Restarts the node afterwards, with the same data and port. */
  async whileStopped(action: () => Promise<void>): Promise<void> {
    const { hostname, port } = new URL(this.url);
    // While the node's end of a connection is half closed, the kernel gives its port to nobody else.
    const reservation = connect({ host: hostname, port: Number(port), allowHalfOpen: true });
    reservation.write("GET /health HTTP/1.1\r\nHost: localhost\r\n\r\n");
    await once(reservation, "data");
    await this.kill?.();
    await action().finally(() => this.launch(port).finally(() => reservation.destroy()));
  }

  private async launch(port: string, flags: string[] = []): Promise<void> {
    const child = spawn(nodeBinary(), ["dev", "--port", port, "--data-dir", this.directory, ...flags], {
      env: { ...process.env, CONFMAN_LOG: "error" },
      stdio: ["ignore", "pipe", "inherit"],
    });
    const exited = once(child, "exit");
    const killOnExit = (): boolean => child.kill();
    process.once("exit", killOnExit);
    this.kill = async (): Promise<void> => {
      process.off("exit", killOnExit);
      child.kill("SIGKILL");
      await exited;
    };
    for await (const line of createInterface(child.stdout)) {
      this.url = /ready at (http:\/\/[\d.:]+)/.exec(line)?.[1] ?? "";
      if (this.url) return;
    }
    await exited;
    throw new Error("The node exited before it was ready.");
  }

  recoverAdmin(user: User, reason: string): void {
    const flags = ["--data-dir", join(this.directory, "node"), "--admin", `user:dev/${user}`, "--reason", reason];
    execFileSync(nodeBinary(), ["recover-admins", ...flags]);
  }

  token(user: User): string {
    // The node stores its dev issuer's key as PKCS #8 v2, and Node.js reads only v1.
    const seed = readFileSync(join(this.directory, "people-key")).subarray(16, 48);
    const key = createPrivateKey({ key: Buffer.concat([ED25519_PKCS8_HEADER, seed]), format: "der", type: "pkcs8" });
    const iat = Math.floor(Date.now() / 1000);
    const claims = { iss: "https://dev.confman.invalid", aud: "confman", sub: user, iat, exp: iat + 3600 };
    const encode = (part: object): string => Buffer.from(JSON.stringify(part)).toString("base64url");
    const signed = `${encode({ alg: "EdDSA", kid: "dev" })}.${encode(claims)}`;
    return `${signed}.${sign(null, Buffer.from(signed), key).toString("base64url")}`;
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

  /** Over the Consul protocol, even a person's token counts as an application's. */
  async readAsApplication(user: User, namespace: string): Promise<void> {
    const headers = { Authorization: `Bearer ${this.token(user)}` };
    const response = await fetch(`${this.url}/v1/kv${namespace}/?recurse`, { headers });
    const text = await response.text();
    if (!response.ok) throw new Error(`${namespace}: ${text}`);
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
