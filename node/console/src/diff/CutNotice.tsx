import { Button } from "@mantine/core";
import type { ReactNode } from "react";

import { Notice } from "../components/states";

export function CutNotice({ onShowAll }: { onShowAll?: () => void }): ReactNode {
  return (
    <Notice tone="warning" title="Part of the diff is not shown">
      <p>Your review also covers the keys and lines that you have not loaded or have filtered out.</p>
      {onShowAll && (
        <Button size="xs" variant="default" onClick={onShowAll}>
          Load the whole diff
        </Button>
      )}
    </Notice>
  );
}
