// The authorization code flow with PKCE, and its refresh tokens. Loaded only to sign in.
import { ErrorResponse, type IdTokenClaims, OidcClient, type RefreshState, WebStorageStateStore } from "oidc-client-ts";
import { navigate } from "wouter/use-browser-location";

import { load, save, scoped } from "../storage";
import { BASE } from "../urls";

const TIMEOUT_SECONDS = 10;
/** The part of its lifetime after which an ID token is renewed. */
const RENEW_AFTER = 0.75;
/** Entra ID sets `iat` this far in the past. */
const MAX_BACKDATING_MS = 300_000;

export interface Provider {
  name: string;
  issuer: string;
  clientId: string;
  scopes: string[];
}

interface PendingLogin {
  issuer: string;
  clientId: string;
  returnTo: string;
}

/** Times are by the browser's clock, which may differ from the provider's. */
export interface Tokens {
  issuer: string;
  idToken: string;
  renewAt: number;
  expiresAt: number;
  /** Holds the only copy of the refresh token. Undefined if the provider refuses; throws if it does not answer. */
  renew?: () => Promise<Tokens | undefined>;
}

function clientOf(provider: Provider): OidcClient {
  return new OidcClient({
    authority: provider.issuer,
    client_id: provider.clientId,
    scope: [...new Set(["openid", ...provider.scopes])].join(" "),
    redirect_uri: `${location.origin}${BASE}/callback`,
    stateStore: new WebStorageStateStore({ store: sessionStorage, prefix: scoped("oidc.") }),
    requestTimeoutInSeconds: TIMEOUT_SECONDS,
  });
}

/** With the prompt `none`, the provider sends the browser straight back, signed in or not. */
export async function beginLogin(provider: Provider, prompt?: "none"): Promise<void> {
  if (!isSecureContext) throw new Error("Single sign-on needs HTTPS. Open the console at an https:// address.");
  const request = await clientOf(provider).createSigninRequest({ nonce: crypto.randomUUID(), prompt });
  const { issuer, clientId } = provider;
  const pending: PendingLogin = { issuer, clientId, returnTo: location.pathname + location.search + location.hash };
  save("sessionStorage", "login", pending);
  if (prompt) location.replace(request.url);
  else location.assign(request.url);
}

/** The provider's code stays at the end, since its admin will ask for it. */
function refusalOf({ name }: Provider, { error, error_description }: ErrorResponse): string {
  const advice =
    error === "access_denied"
      ? `The sign-in was cancelled, or ${name} does not let your account use Confman. Try again, or ask its admin.`
      : `${name} could not sign you in. Try again, or ask its admin.`;
  return `${advice} It answered: ${[error_description, error].filter(Boolean).join(", ")}`;
}

/** Redeems the code in the address, and returns to the page where the login began. */
export async function finishLogin(providers: Provider[]): Promise<Tokens> {
  const callback = location.href;
  const pending = load("sessionStorage", "login") as PendingLogin | undefined;
  save("sessionStorage", "login", undefined);
  navigate(pending?.returnTo ?? `${BASE}/`, { replace: true });
  const provider = providers.find(
    ({ issuer, clientId }) => issuer === pending?.issuer && clientId === pending.clientId,
  );
  if (!provider) throw new Error("This sign-in did not begin in this tab. Try again.");
  const client = clientOf(provider);
  const response = await client.processSigninResponse(callback).catch((error: unknown) => {
    throw error instanceof ErrorResponse ? new Error(refusalOf(provider, error), { cause: error }) : error;
  });
  const { id_token, refresh_token = "", scope, profile, session_state } = response;
  if (!id_token) throw new Error(`${provider.name} returned no ID token.`);
  return tokensOf(client, id_token, { refresh_token, scope, profile, session_state });
}

/** Of a token that has just arrived. The browser's clock may be wrong, so it can take off only so much. */
function timeLeft({ iat, exp }: IdTokenClaims): number {
  const lifetime = (exp - iat) * 1000;
  return lifetime - Math.min(Math.max(Date.now() - iat * 1000, 0), MAX_BACKDATING_MS, lifetime / 2);
}

/**
 * Given the earlier ID token, the library throws away a renewal whose `auth_time` differs, as Keycloak's does after a
 * login in another tab, and the new refresh token with it. So it gets none, and the user is compared here.
 */
export function tokensOf(client: OidcClient, idToken: string, given: Readonly<RefreshState>): Tokens {
  const state: Readonly<RefreshState> = { ...given, id_token: undefined };
  const renew = async (): Promise<Tokens | undefined> => {
    try {
      const response = await client.useRefreshToken({ state, timeoutInSeconds: TIMEOUT_SECONDS });
      const { id_token: next, refresh_token = state.refresh_token, profile } = response;
      const { scope, session_state, profile: before } = state;
      if (!next || next === idToken || profile.sub !== before.sub || profile.iss !== before.iss) return undefined;
      return tokensOf(client, next, { refresh_token, scope, profile, session_state });
    } catch (error) {
      const isRefusal =
        error instanceof ErrorResponse && !["server_error", "temporarily_unavailable"].includes(error.error ?? "");
      if (isRefusal) return undefined;
      throw error;
    }
  };
  const lifetime = timeLeft(state.profile);
  return {
    issuer: client.settings.authority,
    idToken,
    renewAt: Date.now() + lifetime * RENEW_AFTER,
    expiresAt: Date.now() + lifetime,
    renew: state.refresh_token && lifetime > 0 ? renew : undefined,
  };
}
