// Lets a person choose between the conflicting lines of files.
import type { ReactNode } from "react";

import type { ConflictedFile } from "../api/types";
import { DialogFooter } from "../components/DialogFooter";
import { CodeEditor } from "../components/LazyEditor";
import { KeyText } from "../components/Visible";
import { shownKey } from "../keys";
import { firstMarkerLine } from "./markers";

export interface FilesProps {
  files: ConflictedFile[];
  /** Sets the files that are being edited. */
  onChange: (files: ConflictedFile[] | undefined) => void;
  onResolve: (files: ConflictedFile[]) => void;
}

export function Resolution({
  files,
  onChange,
  onResolve,
  kind,
}: FilesProps & { kind: "revert" | "promotion" }): ReactNode {
  const edit = (key: string, text: string): void =>
    onChange(files.map((file) => (file.key === key ? { ...file, text } : file)));
  const hasMarkers = files.some(({ text }) => firstMarkerLine(text) !== undefined);
  return (
    <div className="stack">
      <p>
        Choose between the current lines (ours) and the {kind === "revert" ? "earlier" : "promoted"} ones (theirs), and
        remove the conflict markers.
      </p>
      {files.map(({ key, text }) => {
        const line = firstMarkerLine(text);
        return (
          <div key={key}>
            <h3 className="key">
              <KeyText name={key} />
            </h3>
            <p className="muted small" role="status">
              {line ? `The next marker is on line ${line}.` : "No marker is left."}
            </p>
            <CodeEditor
              label={`Value of ${shownKey(key)}`}
              name={key}
              value={text}
              isJson={false}
              onChange={(next) => edit(key, next)}
            />
          </div>
        );
      })}
      <DialogFooter
        tone="go"
        disabled={hasMarkers}
        onCancel={() => onChange(undefined)}
        onConfirm={() => onResolve(files)}
      >
        Preview the {kind}
      </DialogFooter>
    </div>
  );
}
