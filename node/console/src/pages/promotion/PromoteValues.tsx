import { Modal } from "@mantine/core";
import type { ReactNode } from "react";

import { usePromotionSource } from "../../api/promotion";
import type { Submission } from "../../api/types";
import { Loading } from "../../components/states";
import { Visible } from "../../components/Visible";
import { Proposal } from "../../diff/ProposeDialog";
import { originNote } from "./notes";
import { SourceProgress } from "./SourceProgress";

interface Props {
  from: string;
  submission: Submission;
  note?: string;
  onClose: () => void;
}

/** Shows what copying whole values would change, and submits it. */
export function PromoteValues({ from, submission, note, onClose }: Props): ReactNode {
  const source = usePromotionSource({ namespace: from, keys: submission.changes?.map(({ key }) => key) });
  return (
    <Modal
      opened
      size={880}
      onClose={onClose}
      title={<Visible text={`Promote from ${from} to ${submission.namespace}`} />}
    >
      {source.isFetched ? (
        <div className="stack">
          <SourceProgress from={from} source={source.data} />
          <Proposal submission={submission} note={[note, originNote(from, source.data)].filter(Boolean).join("\n")} />
        </div>
      ) : (
        <Loading />
      )}
    </Modal>
  );
}
