// An OpenID provider on loopback, over HTTPS. It signs in whatever name is typed.
import { execFileSync } from "node:child_process";
import { generateKeyPairSync } from "node:crypto";
import { once } from "node:events";
import { createServer } from "node:https";
import type { AddressInfo } from "node:net";
import { text } from "node:stream/consumers";

import Provider from "oidc-provider";

import type { DevNode } from "./node";

const CLIENT_ID = "confman-console";
const LOGIN_FORM = '<form method="post"><input name="name" aria-label="Name"><button>Log in</button></form>';

export interface RunningProvider {
  issuer: string;
  jwks: string;
  /** Every refresh token issued so far. Each works once. */
  refreshTokens: string[];
  stop: () => void;
}

/** Makes `provider` the node's issuer for the realm corp, in place of any earlier one. */
export async function trustProvider(node: DevNode, provider: RunningProvider, usernameClaim?: string): Promise<void> {
  const identity = await node.call<{ issuers: { realm: string }[] }>("ada", "GET", "/admin/identity");
  const issuer = {
    realm: "corp",
    url: provider.issuer,
    audiences: [CLIENT_ID],
    usernameClaim,
    keys: { inline: provider.jwks },
    console: { clientId: CLIENT_ID },
  };
  const others = identity.issuers.filter(({ realm }) => realm !== issuer.realm);
  const body = { ...identity, issuers: [...others, issuer] };
  const { requestId } = await node.call<{ requestId: string }>("ada", "PUT", "/admin/identity", body);
  await node.decide(requestId, "approve");
}

export async function startProvider(consoleUrl: string): Promise<RunningProvider> {
  const options = "req -x509 -newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes -subj /CN=localhost -keyout - -out -";
  const pem = execFileSync("openssl", options.split(" "), { stdio: ["ignore", "pipe", "ignore"] });
  const server = createServer({ key: pem, cert: pem }).listen(0, "127.0.0.1");
  await once(server, "listening");
  const issuer = `https://127.0.0.1:${(server.address() as AddressInfo).port}`;
  const { privateKey, publicKey } = generateKeyPairSync("rsa", { modulusLength: 2048 });
  const provider = new Provider(issuer, {
    clients: [
      {
        client_id: CLIENT_ID,
        token_endpoint_auth_method: "none",
        grant_types: ["authorization_code", "refresh_token"],
        redirect_uris: [`${consoleUrl}/ui/callback`],
      },
    ],
    // As Keycloak does, without the scope offline_access.
    issueRefreshToken: () => true,
    pkce: { required: () => true },
    clientBasedCORS: (_, origin) => origin === new URL(consoleUrl).origin,
    jwks: { keys: [{ ...privateKey.export({ format: "jwk" }), kid: "test" }] },
    cookies: { keys: ["test"] },
    ttl: {
      AccessToken: 600,
      Grant: 600,
      // Two ID tokens of one second would otherwise be equal.
      IdToken: (): number => 600 + refreshTokens.length,
      Interaction: 600,
      RefreshToken: 600,
      Session: 600,
    },
    // Its own login page loads fonts from the internet.
    features: { devInteractions: { enabled: false } },
    findAccount: (_, accountId) => ({ accountId, claims: () => ({ sub: accountId }) }),
  });
  const refreshTokens: string[] = [];
  provider.on("refresh_token.saved", ({ jti }) => refreshTokens.push(jti));
  const callback = provider.callback();
  server.on("request", (request, response) => {
    if (!request.url?.startsWith("/interaction/")) void callback(request, response);
    else if (request.method === "GET") response.setHeader("Content-Type", "text/html").end(LOGIN_FORM);
    else {
      void text(request).then(async (body) => {
        const accountId = new URLSearchParams(body).get("name") ?? "";
        const grant = new provider.Grant({ accountId, clientId: CLIENT_ID });
        grant.addOIDCScope("openid");
        const result = { login: { accountId }, consent: { grantId: await grant.save() } };
        await provider.interactionFinished(request, response, result);
      });
    }
  });
  return {
    issuer,
    refreshTokens,
    jwks: JSON.stringify({ keys: [{ ...publicKey.export({ format: "jwk" }), kid: "test", alg: "RS256" }] }),
    stop: () => server.close().closeAllConnections(),
  };
}
