import type { ReactNode } from "react";

import { Visible } from "./Visible";

/** Plain text unless the URL is https, so that no response can make a link run a script. */
export function PullRequestLink({ pull }: { pull: { repository: string; number: number; url: string } }): ReactNode {
  const name = <Visible text={`${pull.repository}#${pull.number}`} />;
  return pull.url.startsWith("https://") ? (
    <a className="wraps" href={pull.url} target="_blank" rel="noopener noreferrer">
      {name}
    </a>
  ) : (
    <span className="wraps">{name}</span>
  );
}
