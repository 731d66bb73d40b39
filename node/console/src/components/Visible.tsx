import type { ReactNode } from "react";

import { shownKey } from "../keys";
import { hexOf, INVISIBLE, splitCode } from "../text";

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

export function KeyText({ name }: { name: string }): ReactNode {
  return <Visible text={shownKey(name)} />;
}

/** A key within a sentence. */
export function KeyName({ name }: { name: string }): ReactNode {
  return <Name text={shownKey(name)} />;
}

/** A path, a subject or a short value within a sentence. */
export function Name({ text }: { text: string }): ReactNode {
  return (
    <code>
      <Visible text={text} />
    </code>
  );
}

/** A message of the nodes or the operator, which put commands and a pod's output between backticks. */
export function Message({ text }: { text: string }): ReactNode {
  return splitCode(text).map((part, index) =>
    index % 2 === 0 ? <Visible key={index} text={part} /> : <Name key={index} text={part} />,
  );
}

const RIGHT_TO_LEFT_WORD = String.raw`[\u0590-\u08ff\ufb1d-\ufdff\ufe70-\ufefc\u{10800}-\u{10fff}\u{1e800}-\u{1efff}]+`;
const RIGHT_TO_LEFT = new RegExp(`(${RIGHT_TO_LEFT_WORD}(?: ${RIGHT_TO_LEFT_WORD})*)`, "u");

/** Isolates Hebrew or Arabic words, which would otherwise reverse the numbers and punctuation between them. */
export function InOrder({ text }: { text: string }): ReactNode {
  return text.split(RIGHT_TO_LEFT).map((part, index) =>
    index % 2 === 0 ? (
      <Visible key={index} text={part} />
    ) : (
      <bdi key={index}>
        <Visible text={part} />
      </bdi>
    ),
  );
}
