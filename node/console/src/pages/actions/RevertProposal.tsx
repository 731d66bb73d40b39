// Proposes a revert. Where later edits of a file conflict with it, a person first chooses the lines.
import { Button } from "@mantine/core";
import { type ReactNode, useState } from "react";

import type { ConflictedFile, PublishRequest } from "../../api/types";
import { kubectlRevert } from "../../commands";
import { DialogFooter } from "../../components/DialogFooter";
import { CodeEditor } from "../../components/LazyEditor";
import { Notice } from "../../components/states";
import { KeyText } from "../../components/Visible";
import { DiffTable } from "../../diff/DiffTable";
import { firstMarkerLine, takeSide } from "../../diff/markers";
import { Proposal } from "../../diff/ProposeDialog";
import { shownKey } from "../../keys";

interface Props {
  request: PublishRequest;
  namespace: string;
  urgent?: boolean;
}

export function RevertProposal({ request, namespace, urgent }: Props): ReactNode {
  const [resolved, setResolved] = useState<ConflictedFile[]>();
  const [editing, setEditing] = useState<ConflictedFile[]>();
  // Another file may come into conflict after the first ones were resolved.
  const resolve = (files: ConflictedFile[]): void => {
    const earlier = resolved?.filter(({ key }) => !files.some((file) => file.key === key)) ?? [];
    setResolved([...earlier, ...files]);
    setEditing(undefined);
  };
  if (editing) return <Resolution files={editing} onChange={setEditing} onResolve={resolve} />;
  const reason = `Revert ${request.object?.name ?? request.id}`;
  return (
    <Proposal
      submission={{ namespace, reverts: request.id, reason, urgent, resolved }}
      // The command cannot carry the chosen lines.
      command={(given, terms) => (resolved ? undefined : kubectlRevert(request, given, terms, namespace))}
      conflicts={(files) => <Conflicts files={files} onChange={setEditing} onResolve={resolve} />}
      footer={() =>
        resolved && (
          <div className="row">
            <Button variant="default" size="xs" onClick={() => setEditing(resolved)}>
              Edit the lines
            </Button>
            <Button variant="default" size="xs" onClick={() => setResolved(undefined)}>
              Start again
            </Button>
          </div>
        )
      }
    />
  );
}

interface FilesProps {
  files: ConflictedFile[];
  /** Sets the files that are being edited. */
  onChange: (files: ConflictedFile[] | undefined) => void;
  onResolve: (files: ConflictedFile[]) => void;
}

function Conflicts({ files, onChange, onResolve }: FilesProps): ReactNode {
  const restore = (): void => onResolve(files.map((file) => ({ ...file, text: takeSide(file.text, "theirs") })));
  return (
    <div className="stack">
      <Notice tone="danger" title="Later changes conflict with this revert">
        <p>Lines with − are the current ones. Lines with + are the earlier ones, which the revert would restore.</p>
      </Notice>
      {files.map(({ key, text }) => (
        <section key={key} className="panel" aria-label={`Conflict in ${shownKey(key)}`}>
          <div className="panel-header">
            <h3 className="key">
              <KeyText name={key} />
            </h3>
          </div>
          <DiffTable before={takeSide(text, "ours")} after={takeSide(text, "theirs")} isSplit={false} />
        </section>
      ))}
      <div className="row end">
        <Button variant="default" onClick={() => onChange(files)}>
          Edit the lines
        </Button>
        <Button variant="default" onClick={restore}>
          Use the earlier lines
        </Button>
      </div>
    </div>
  );
}

function Resolution({ files, onChange, onResolve }: FilesProps): ReactNode {
  const edit = (key: string, text: string): void =>
    onChange(files.map((file) => (file.key === key ? { ...file, text } : file)));
  const hasMarkers = files.some(({ text }) => firstMarkerLine(text) !== undefined);
  return (
    <div className="stack">
      <p>Choose between the current lines (ours) and the earlier ones (theirs), and remove the conflict markers.</p>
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
        Preview the revert
      </DialogFooter>
    </div>
  );
}
