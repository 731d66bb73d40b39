// What the tabs of one console tell each other, so that they share a login without keeping it on disk.
import { load, save, scoped } from "../storage";

type Message<Login> = { kind: "ask"; id: number } | { kind: "offer"; id: number; login: Login } | { kind: "signOut" };

export interface Tabs<Login> {
  /** Stays pending if no other tab is signed in. */
  ask: () => Promise<Login>;
  signOutOthers: () => void;
}

export function joinTabs<Login>(current: () => Login | undefined, onSignOut: () => void): Tabs<Login> {
  const channel = new BroadcastChannel(scoped("login"));
  const post = (message: Message<Login>): void => channel.postMessage(message);
  const id = Math.random();
  let accept: ((login: Login) => void) | undefined;
  channel.onmessage = ({ data }: MessageEvent<Message<Login>>): void => {
    const login = current();
    if (data.kind === "signOut") onSignOut();
    else if (data.kind === "ask" && login) post({ kind: "offer", id: data.id, login });
    else if (data.kind === "offer" && data.id === id) accept?.(data.login);
  };
  return {
    ask: () =>
      new Promise((resolve) => {
        accept = resolve;
        post({ kind: "ask", id });
      }),
    signOutOthers: () => {
      save("localStorage", "signedOutAt", Date.now());
      post({ kind: "signOut" });
    },
  };
}

/** Call when this tab signs in. */
export function noteSignIn(): void {
  save("sessionStorage", "signedOutAt", load("localStorage", "signedOutAt") ?? 0);
}

/** A tab hears nothing while it is closed, unloaded or at another site. */
export function hasMissedSignOut(): boolean {
  const known = load("sessionStorage", "signedOutAt");
  return known !== undefined && known !== (load("localStorage", "signedOutAt") ?? 0);
}
