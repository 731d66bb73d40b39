import { createContext, use } from "react";

import type { Schemas } from "../api/types";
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
