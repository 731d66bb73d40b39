import { once } from "node:events";
import { createServer } from "node:http";
import type { AddressInfo } from "node:net";

import { expect, test } from "@playwright/test";
import { type IdTokenClaims, OidcClient } from "oidc-client-ts";

import { type Tokens, tokensOf } from "../../src/auth/oidc";

function claims(issuedAgo: number, lifetime: number, more: object = {}): IdTokenClaims {
  const iat = Math.floor(Date.now() / 1000) - issuedAgo;
  return { iss: "corp", aud: "console", sub: "cleo", auth_time: 1, iat, exp: iat + lifetime, ...more };
}

function jwt(payload: object): string {
  return `e30.${Buffer.from(JSON.stringify(payload)).toString("base64url")}.`;
}

function login(profile: IdTokenClaims, token_endpoint = ""): Tokens {
  const settings = { authority: "corp", client_id: "console", redirect_uri: "/", metadata: { token_endpoint } };
  const state = { id_token: jwt(profile), refresh_token: "first", scope: "openid", session_state: null, profile };
  return tokensOf(new OidcClient(settings), jwt(profile), state);
}

/** Renews a login at a provider that answers with an ID token of these claims. */
async function renewal(next: IdTokenClaims): Promise<Tokens | undefined> {
  const body = JSON.stringify({ id_token: jwt(next), refresh_token: "second" });
  const server = createServer((_, response) => response.setHeader("Content-Type", "application/json").end(body));
  await once(server.listen(0, "127.0.0.1"), "listening");
  try {
    return await login(claims(0, 300), `http://127.0.0.1:${(server.address() as AddressInfo).port}`).renew?.();
  } finally {
    server.close().closeAllConnections();
  }
}

test("a token with a backdated iat is renewed before it expires", () => {
  const profile = claims(300, 900);
  const { renewAt, expiresAt } = login(profile);
  expect(renewAt).toBeLessThan(profile.exp * 1000 - 60_000);
  expect(Math.abs(expiresAt - profile.exp * 1000)).toBeLessThan(5000);
});

test("a wrong clock neither prolongs a token nor renews it all the time", () => {
  expect(login(claims(-3600, 300)).expiresAt).toBeLessThanOrEqual(Date.now() + 300_000);
  expect(login(claims(3600, 300)).renewAt).toBeGreaterThan(Date.now() + 60_000);
});

test("a renewal with another auth_time continues the login", async () => {
  const next = claims(0, 300, { auth_time: 2 });
  expect((await renewal(next))?.idToken).toBe(jwt(next));
});

test("a renewal for another user is a refusal, not an outage", async () => {
  expect(await renewal(claims(0, 300, { sub: "dan" }))).toBeUndefined();
});
