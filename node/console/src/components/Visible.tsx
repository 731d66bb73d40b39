import type { ReactNode } from "react";

import { hexOf, INVISIBLE } from "../text";

/** Users' text, with invisible and bidirectional control characters replaced by their code points. */
export function Visible({ text }: { text: string }): ReactNode {
  const parts: ReactNode[] = [];
  let end = 0;
  for (const { 0: character, index } of text.matchAll(INVISIBLE)) {
    parts.push(
      text.slice(end, index),
      <span key={index} className="invisible" title="Invisible character">
        U+{hexOf(character)}
      </span>,
    );
    end = index + character.length;
  }
  return [...parts, text.slice(end)];
}

/** A key or a path within a sentence. */
export function Name({ text }: { text: string }): ReactNode {
  return (
    <code>
      <Visible text={text} />
    </code>
  );
}
