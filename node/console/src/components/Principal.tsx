import { CpuIcon, KeyIcon, PeopleIcon } from "@primer/octicons-react";
import type { ReactNode } from "react";

import { deployOf } from "../deploys";
import { OPERATOR, shownPrincipal } from "../text";
import { Visible } from "./Visible";

const ICONS = new Map([
  ["group", PeopleIcon],
  ["key", KeyIcon],
  ["serviceaccount", CpuIcon],
]);

export function Avatar({ principal }: { principal: string }): ReactNode {
  const Icon = principal === OPERATOR ? CpuIcon : ICONS.get(principal.split(":")[0] ?? "");
  const name = principal.split(/[:/]/).at(-1) ?? "";
  const hue = Array.from(name).reduce((sum, letter) => (sum * 47 + letter.charCodeAt(0)) % 360, 0);
  return (
    <span className="avatar" aria-hidden style={{ background: `oklch(0.48 0.13 ${hue})` }}>
      {Icon ? <Icon size={12} /> : <span data-initial={/[\p{L}\p{N}]/u.exec(name)?.[0] ?? "?"} />}
    </span>
  );
}

/** The realm stays: `corp/ada` and `ada` can be different people. */
export function Principal({ name, avatar = false }: { name: string; avatar?: boolean }): ReactNode {
  return (
    <span className="principal" title={name}>
      {avatar && <Avatar principal={name} />}
      <bdi>
        <Visible text={shownPrincipal(name)} />
      </bdi>
    </span>
  );
}

/** Who made a change. For a deploy, that is the user who was reported to have edited the ConfigMap. */
export function Author({ name }: { name: string }): ReactNode {
  const deploy = deployOf(name);
  if (!deploy) return <Principal name={name} />;
  return (
    <span className="principal" title={name}>
      {deploy.user ? (
        <span>
          <bdi>
            <Visible text={deploy.user} />
          </bdi>{" "}
          (reported)
        </span>
      ) : (
        "an unknown user"
      )}
    </span>
  );
}
