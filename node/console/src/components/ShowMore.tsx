import { Button } from "@mantine/core";
import { type ReactNode, useTransition } from "react";

import { count } from "../text";

interface Props {
  shown: number;
  total: number;
  noun: string;
  step: number;
  onChange: (shown: number) => void;
}

/** Ends a list of which only the beginning is rendered. */
export function ShowMore({ shown, total, noun, step, onChange }: Props): ReactNode {
  const [isPending, startTransition] = useTransition();
  if (shown >= total) return null;
  return (
    <div className="row show-more">
      <span>
        Showing {shown.toLocaleString("en")} of {count(total, noun)}
      </span>
      {total - shown > step && (
        <Button variant="default" size="xs" onClick={() => onChange(shown + step)}>
          Show {step} more
        </Button>
      )}
      <Button variant="default" size="xs" loading={isPending} onClick={() => startTransition(() => onChange(Infinity))}>
        Show all
      </Button>
    </div>
  );
}
