// How this console logs in, and the credential of this tab.
import { useSyncExternalStore } from "react";

import { clearSession, load, save } from "../storage";
import { BASE } from "../urls";
import type { Provider, Tokens } from "./oidc";
import { hasMissedSignOut, joinTabs, noteSignIn, type Tabs } from "./tabs";

const RENEWAL_CHECK_MS = 15_000;
/** A token that lasts a working day is not worth a redirect to get a refresh token. */
const LONG_LIVED_MS = 8 * 3_600_000;
/** How long the sign-in page waits for the login of another tab. A later answer still counts. */
const OTHER_TABS_MS = 300;

/** The answer of /ui/config.json. */
export interface Config {
  mode: "node" | "dev" | "kubectl";
  providers?: Provider[];
  users?: { name: string; token: string }[];
  context?: string;
}

export interface Credential {
  kind: "token" | "apiKey";
  secret: string;
  /** The name of a sample user, whose token changes whenever the node starts. */
  sampleUser?: string;
  /** Set if an OIDC login had a refresh token, which a reload loses. */
  renewable?: { issuer: string; expiresAt: number };
}

interface Session {
  config?: Config;
  credential?: Credential;
  /** Why there is no config or no credential. */
  error?: unknown;
}

let session: Session = {};
/** The newest tokens of an OIDC login. They are outside `session`, so that a renewal resets nothing on the screen. */
let tokens: Tokens | undefined;
let renewal: Promise<void> | undefined;
let tabs: Tabs<Credential> | undefined;
const listeners = new Set<() => void>();

function update(next: Session): void {
  session = next;
  for (const listener of listeners) listener();
}

export function onSessionChange(listener: () => void): () => void {
  listeners.add(listener);
  return () => listeners.delete(listener);
}

export function useSession(): Session {
  return useSyncExternalStore(onSessionChange, () => session);
}

export function authHeaders(): Record<string, string> {
  const { credential } = session;
  if (!credential) return {};
  return credential.kind === "apiKey"
    ? { "X-API-Key": credential.secret }
    : { Authorization: `Bearer ${tokens?.idToken ?? credential.secret}` };
}

function credentialOf({ idToken, issuer, expiresAt, renew }: Tokens): Credential {
  return { kind: "token", secret: idToken, renewable: renew && { issuer, expiresAt } };
}

/**
 * Renews an OIDC login that is due, and waits for that only if the token has expired, as after sleep. Renewals never
 * overlap, since providers revoke a login whose refresh token is used twice.
 */
export async function renewIfDue(): Promise<void> {
  const due = tokens;
  if (!due?.renew || Date.now() < due.renewAt) return;
  renewal ??= due
    .renew()
    .then((next) => {
      if (tokens !== due) return;
      tokens = next ?? { ...due, renew: undefined };
      save("sessionStorage", "credential", credentialOf(tokens));
    })
    .catch(() => {
      due.renewAt = Math.min(Date.now() + RENEWAL_CHECK_MS, due.expiresAt);
    })
    .finally(() => (renewal = undefined));
  if (Date.now() >= due.expiresAt) await renewal;
}

/** Real credentials last as long as a tab has them. Only those of a local process are stored for longer. */
function setCredential(credential: Credential | undefined, error?: unknown): void {
  if (credential?.secret !== tokens?.idToken) tokens = undefined;
  save("sessionStorage", "credential", credential);
  if (credential) noteSignIn();
  if (credential && (credential.sampleUser || session.config?.mode === "kubectl")) {
    save("localStorage", "credential", credential);
  }
  update({ config: session.config, credential, error });
}

export function signIn(credential: Credential): void {
  if (credential.secret !== session.credential?.secret) setCredential(credential);
}

export function signInAsSampleUser({ name, token }: { name: string; token: string }): void {
  signIn({ kind: "token", secret: token, sampleUser: name });
}

/** In every tab. Also forgets unsent edits and comments, which an expired login does not. */
export function signOut(): void {
  save("localStorage", "credential", undefined);
  tabs?.signOutOthers();
  leave();
}

function leave(): void {
  tokens = undefined;
  // Until the page has gone, another tab may ask for the credential.
  session = { config: session.config };
  clearSession();
  location.assign(`${BASE}/`);
}

/** A request with these headers got 401. A late answer to an earlier login ends nothing. */
export function expire(headers: Record<string, string>, error: Error): void {
  if (session.credential && JSON.stringify(headers) === JSON.stringify(authHeaders())) setCredential(undefined, error);
}

/** The secret in the link that `kubectl confman ui` prints. It is removed from the address bar. */
function takeLinkSecret(): string | null {
  const secret = new URLSearchParams(location.hash.slice(1)).get("token");
  if (secret !== null) history.replaceState(null, "", location.pathname + location.search);
  return secret;
}

/** After a reload, gets a new refresh token by a redirect through the provider. Returns only if that cannot begin. */
async function resumeLogin({ providers }: Config, { renewable, ...credential }: Credential): Promise<Credential> {
  const provider = providers?.find(({ issuer }) => issuer === renewable?.issuer);
  // Without `renewable`, a failure cannot become a redirect loop.
  if (!provider || !save("sessionStorage", "credential", credential)) return credential;
  try {
    await (await import("./oidc")).beginLogin(provider, "none");
    return await new Promise<never>(() => undefined);
  } catch {
    return credential;
  }
}

/** Tabs never share a refresh token, which works once, so each gets its own. */
async function withRenewal(config: Config, credential: Credential): Promise<Credential> {
  const { renewable } = credential;
  return renewable && renewable.expiresAt - Date.now() < LONG_LIVED_MS ? resumeLogin(config, credential) : credential;
}

async function askOtherTabs(config: Config): Promise<Credential | undefined> {
  const offer = tabs?.ask();
  const prompt = await Promise.race([offer, new Promise<undefined>((resolve) => setTimeout(resolve, OTHER_TABS_MS))]);
  if (prompt) return withRenewal(config, prompt);
  void offer?.then(async (late) => {
    if (!session.credential) signIn(await withRenewal(config, late));
  });
  return undefined;
}

async function findCredential(config: Config, linkSecret: string | null): Promise<Credential | undefined> {
  if (config.mode === "kubectl") {
    // Never from a node's link, which would let its author choose whom the reader acts as.
    if (linkSecret) return { kind: "token", secret: linkSecret };
    return load("localStorage", "credential") as Credential | undefined;
  }
  const stored = (load("sessionStorage", "credential") ?? load("localStorage", "credential")) as Credential | undefined;
  if (location.pathname === `${BASE}/callback`) {
    try {
      tokens = await (await import("./oidc")).finishLogin(config.providers ?? []);
      return credentialOf(tokens);
    } catch (error) {
      // If resuming failed, the token from before the reload may still be valid.
      if (!stored || stored.sampleUser) throw error;
      return stored;
    }
  }
  if (!stored) return askOtherTabs(config);
  if (!stored.sampleUser) return withRenewal(config, stored);
  const user = config.users?.find(({ name }) => name === stored.sampleUser);
  return user && { ...stored, secret: user.token };
}

export async function start(): Promise<void> {
  const linkSecret = takeLinkSecret();
  if (hasMissedSignOut()) clearSession();
  // A page that the browser kept for its Back button does not start again.
  addEventListener("pageshow", () => hasMissedSignOut() && leave());
  tabs = joinTabs(() => (tokens ? credentialOf(tokens) : session.credential), leave);
  let config: Config | undefined;
  try {
    const response = await fetch(`${BASE}/config.json`, { cache: "no-store" });
    if (!response.ok) throw new Error(`The console's settings cannot be loaded: HTTP ${response.status}.`);
    config = (await response.json()) as Config;
    const credential = await findCredential(config, linkSecret);
    session = { config };
    setCredential(credential);
  } catch (error) {
    update({ config, error });
  }
  // Also in an idle tab, or the provider would end the login for inactivity.
  if (tokens?.renew) setInterval(() => void renewIfDue(), RENEWAL_CHECK_MS);
  // Pasting a new link into an open tab changes only the fragment.
  addEventListener("hashchange", () => {
    const secret = takeLinkSecret();
    if (secret && config?.mode === "kubectl") signIn({ kind: "token", secret });
  });
}
