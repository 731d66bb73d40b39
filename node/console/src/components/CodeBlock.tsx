import { ActionIcon, CopyButton } from "@mantine/core";
import { CheckIcon, CopyIcon } from "@primer/octicons-react";
import type { ReactNode } from "react";

import { Visible } from "./Visible";

const MAX_SHOWN = 50_000;

export function Copy({ text }: { text: string }): ReactNode {
  if (!isSecureContext) return null;
  return (
    <CopyButton value={text}>
      {({ copied, copy }) => (
        <ActionIcon variant="default" aria-label={copied ? "Copied" : "Copy"} onClick={copy}>
          {copied ? <CheckIcon /> : <CopyIcon />}
        </ActionIcon>
      )}
    </CopyButton>
  );
}

export function CodeBlock({ text }: { text: string }): ReactNode {
  return (
    <div className="code-block">
      <pre tabIndex={0} data-multiline={text.includes("\n") || undefined}>
        <Visible text={text.slice(0, MAX_SHOWN)} />
        {text.length > MAX_SHOWN && <em className="muted">{"\n"}Shortened here. Copy it to get the rest.</em>}
      </pre>
      <Copy text={text} />
    </div>
  );
}
