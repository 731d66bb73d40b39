import { createContext, use } from "react";

import { useNamespace } from "../api/queries";
import type { Namespace, Schemas } from "../api/types";
import { isWithin } from "../paths";
import type { Config } from "./session";

export interface Login {
  config: Config;
  me: Schemas["WhoamiView"];
}

export const LoginContext = createContext<Login | undefined>(undefined);

export function useLogin(): Login {
  const login = use(LoginContext);
  if (!login) throw new Error("useLogin needs a signed-in user");
  return login;
}

const ROLES = ["viewer", "secretReader", "editor", "publisher", "admin"] as const;
type Role = (typeof ROLES)[number];

/** `whoami` lists at most 1,000 roles. For a namespace that it leaves out, those above stand in. */
function hasRole({ roles }: Login["me"], { path, effective }: Namespace, needed: Role): boolean {
  const isListed = roles.some(({ namespace }) => namespace === path);
  const paths = isListed ? [path] : (effective?.inheritsFrom ?? []);
  const enough: string[] = ROLES.slice(ROLES.indexOf(needed));
  return roles.some(
    ({ role, namespace }) =>
      enough.includes(role) && (paths.includes(namespace) || (role === "admin" && namespace === "/")),
  );
}

/** Whether `role` allows more than reading. */
export function canWrite(role: string): boolean {
  return role !== "viewer" && role !== "secretReader";
}

export function useIsAdmin(namespace: Namespace | undefined): boolean {
  const { me } = useLogin();
  return namespace !== undefined && hasRole(me, namespace, "admin");
}

/** While review is off, a root admin's governance changes need no approval. */
export function useGovernsAlone(): boolean {
  const { clusterOwner, roles } = useLogin().me;
  return Boolean(clusterOwner) && roles.some(({ role, namespace }) => role === "admin" && namespace === "/");
}

/** Ends a sentence whose subject is a change that loosens governance. */
export function useLooseningEffect(): string {
  return useGovernsAlone() ? "applies at once, as review is off" : "needs another admin's approval";
}

/** Why this login cannot make the changes that need a role. Undefined if it can, or if only the node can tell. */
export function useRefusal(path: string, needed: Role): string | undefined {
  const { me } = useLogin();
  const namespace = useNamespace(path);
  const scope = (me.scope ?? {}) as { namespace?: string | null; readOnly?: boolean };
  if (scope.readOnly) return "This login can only read. Sign in with another to make changes.";
  if (scope.namespace && !isWithin(path, scope.namespace)) return `This login is limited to ${scope.namespace}.`;
  if (!namespace || hasRole(me, namespace, needed)) return undefined;
  return `You need the role ${needed} in ${path} to change its ${needed === "admin" ? "settings" : "values"}.`;
}

/** Anyone may use the forms of a namespace that Kubernetes manages, since they only produce YAML. */
export function useSettingsRefusal(path: string): string | undefined {
  const refusal = useRefusal(path, "admin");
  return useNamespace(path)?.managedBy ? undefined : refusal;
}
