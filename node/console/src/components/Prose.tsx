import type { ReactNode } from "react";

import { OPERATOR, splitLinks } from "../text";
import { Message, Visible } from "./Visible";

interface Props {
  text: string;
  /** Who wrote it. People's backticks stay, since they may be part of a value. */
  by?: string | null;
  className?: string;
}

/** A reason or comment: plain text in which URLs are links. */
export function Prose({ text, by, className = "" }: Props): ReactNode {
  return (
    <p className={`prose ${className}`}>
      {by === OPERATOR ? (
        <Message text={text} />
      ) : (
        splitLinks(text.replaceAll("\r\n", "\n")).map((part, index) =>
          index % 2 === 0 ? (
            <Visible key={index} text={part} />
          ) : (
            <a key={index} href={part} target="_blank" rel="noopener noreferrer">
              <Visible text={part} />
            </a>
          ),
        )
      )}
    </p>
  );
}
