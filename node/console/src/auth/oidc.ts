// The authorization code flow with PKCE. Loaded only to sign in.
import { OidcClient, WebStorageStateStore } from "oidc-client-ts";
import { navigate } from "wouter/use-browser-location";

import { load, save } from "../storage";
import { BASE } from "../urls";
import type { Provider } from "./session";

interface PendingLogin {
  issuer: string;
  clientId: string;
  returnTo: string;
}

function clientOf(provider: Provider): OidcClient {
  return new OidcClient({
    authority: provider.issuer,
    client_id: provider.clientId,
    scope: [...new Set(["openid", ...provider.scopes])].join(" "),
    redirect_uri: `${location.origin}${BASE}/callback`,
    stateStore: new WebStorageStateStore({ store: sessionStorage }),
  });
}

export async function beginLogin(provider: Provider): Promise<void> {
  if (!isSecureContext) throw new Error("Single sign-on needs HTTPS. Open the console at an https:// address.");
  const request = await clientOf(provider).createSigninRequest({ nonce: crypto.randomUUID() });
  const { issuer, clientId } = provider;
  const pending: PendingLogin = { issuer, clientId, returnTo: location.pathname + location.search };
  save("sessionStorage", "login", pending);
  location.assign(request.url);
}

/** Redeems the code in the address, returns to the page where the login began, and gives the ID token. */
export async function finishLogin(providers: Provider[]): Promise<string> {
  const callback = location.href;
  const pending = load("sessionStorage", "login") as PendingLogin | undefined;
  save("sessionStorage", "login", undefined);
  navigate(pending?.returnTo ?? `${BASE}/`, { replace: true });
  const provider = providers.find(
    ({ issuer, clientId }) => issuer === pending?.issuer && clientId === pending.clientId,
  );
  if (!provider) throw new Error("This sign-in did not begin in this tab. Try again.");
  const { id_token: token } = await clientOf(provider).processSigninResponse(callback);
  if (!token) throw new Error(`${provider.name} returned no ID token.`);
  return token;
}
