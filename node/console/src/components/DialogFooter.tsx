import { Button, type ButtonProps } from "@mantine/core";
import type { ReactNode } from "react";

interface Props extends Pick<ButtonProps, "disabled" | "loading" | "children"> {
  tone: "danger" | "go" | undefined;
  onCancel: () => void;
  /** Without it, the button submits the form around it. */
  onConfirm?: () => void;
}

/** Cancel, and the button that does what the dialog asks about. `children` is its label. */
export function DialogFooter({ tone, onCancel, onConfirm, ...button }: Props): ReactNode {
  return (
    <div className="row end">
      <Button variant="default" onClick={onCancel}>
        Cancel
      </Button>
      <Button
        {...button}
        type={onConfirm ? "button" : "submit"}
        variant={tone === "go" ? undefined : "default"}
        className={tone}
        onClick={onConfirm}
      />
    </div>
  );
}
