import { FileIcon } from "@primer/octicons-react";
import type { ReactNode } from "react";

import { count } from "../text";
import { fileText, type Stored, summaryOf } from "../values";
import { Visible } from "./Visible";

const MAX_SUMMARY = 200;

/** A value on one line of a list. A file shows its length, since its first words are usually a comment. */
export function ValueSummary({ value }: { value: Stored }): ReactNode {
  const file = fileText(value);
  if (file === undefined) return <Visible text={summaryOf(value).slice(0, MAX_SUMMARY)} />;
  return (
    <span className="file-summary">
      <FileIcon size={14} /> File, {count(file.replace(/\n$/, "").split("\n").length, "line")}
    </span>
  );
}
