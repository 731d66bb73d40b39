// Proposes a revert. Where later edits of a file conflict with it, a person first chooses the lines.
import { Button } from "@mantine/core";
import { type ReactNode, useState } from "react";

import type { ConflictedFile, PublishRequest } from "../../api/types";
import { kubectlRevert } from "../../commands";
import { Notice } from "../../components/states";
import { KeyText } from "../../components/Visible";
import { DiffTable } from "../../diff/DiffTable";
import { takeSide } from "../../diff/markers";
import { Proposal, type TypedReason } from "../../diff/ProposeDialog";
import { type FilesProps, Resolution } from "../../diff/Resolution";
import { shownKey } from "../../keys";
import { requestName } from "../../title";

interface Props {
  request: PublishRequest;
  namespace: string;
  urgent?: boolean;
  typedReason: TypedReason;
}

export function RevertProposal({ request, namespace, urgent, typedReason }: Props): ReactNode {
  const [resolved, setResolved] = useState<ConflictedFile[]>();
  const [editing, setEditing] = useState<ConflictedFile[]>();
  // Another file may come into conflict after the first ones were resolved.
  const resolve = (files: ConflictedFile[]): void => {
    const earlier = resolved?.filter(({ key }) => !files.some((file) => file.key === key)) ?? [];
    setResolved([...earlier, ...files]);
    setEditing(undefined);
  };
  if (editing) return <Resolution kind="revert" files={editing} onChange={setEditing} onResolve={resolve} />;
  const reason = `Revert ${requestName(request)}`;
  return (
    <Proposal
      submission={{ namespace, reverts: request.id, reason, urgent, resolved }}
      typedReason={typedReason}
      // The command cannot carry the chosen lines.
      command={(given, terms) => (resolved ? undefined : kubectlRevert(request, given, terms, namespace))}
      conflicts={(files) => <Conflicts files={files} onChange={setEditing} onResolve={resolve} />}
      footer={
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
