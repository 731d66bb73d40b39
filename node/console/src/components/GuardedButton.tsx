// Controls that this login may not use. They stay in place, and say why.
import { Button, type ButtonProps } from "@mantine/core";
import { LockIcon } from "@primer/octicons-react";
import type { ReactNode } from "react";
import { Link } from "wouter";

import { urls } from "../urls";

interface Props extends ButtonProps {
  /** From useRefusal. */
  refusal: string | undefined;
  href?: string;
  onClick?: () => void;
}

export function GuardedButton({ refusal, href, onClick, ...props }: Props): ReactNode {
  // Unlike `disabled`, this lets the keyboard and a screen reader reach the reason.
  if (refusal) return <Button {...props} variant="default" data-disabled aria-disabled title={refusal} />;
  return href ? <Button {...props} component={Link} href={href} /> : <Button {...props} onClick={onClick} />;
}

/** The reason in plain sight, since a phone shows no tooltips. */
export function RefusalNote({ refusal, namespace }: { refusal: string | undefined; namespace: string }): ReactNode {
  if (!refusal) return null;
  return (
    <p className="muted small wraps">
      <LockIcon size={12} /> {refusal} <Link href={urls.browse(namespace, { tab: "policy" })}>See who has a role</Link>
    </p>
  );
}
