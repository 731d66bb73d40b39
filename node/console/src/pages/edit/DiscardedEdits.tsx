import { Button } from "@mantine/core";
import type { ReactNode } from "react";

import { Notice } from "../../components/states";
import { Visible } from "../../components/Visible";
import type { Edit } from "../../edits";
import { shownKey } from "../../keys";
import { count } from "../../text";

/** Offers to undo the discarding of edits, until the page is left. */
export function DiscardedEdits({ edits, onRestore }: { edits: Edit[]; onRestore: (edit: Edit) => void }): ReactNode {
  if (edits.length === 0) return null;
  return (
    <Notice tone="info" title={`${count(edits.length, "edit")} discarded`}>
      <div className="row">
        {edits.map((edit) => (
          <Button key={edit.key} size="xs" variant="default" maw="100%" onClick={() => onRestore(edit)}>
            <Visible text={`Restore ${shownKey(edit.key)}`} />
          </Button>
        ))}
      </div>
    </Notice>
  );
}
