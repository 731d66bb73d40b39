import type { ReactNode } from "react";
import { Link } from "wouter";

import type { Schemas } from "../api/types";
import { urls } from "../urls";
import { Label } from "./page";

/** Marks a version that has failed or was aborted. Its request has the cause. */
export function FailureLabel({ failure }: { failure: Schemas["FailureView"] | null | undefined }): ReactNode {
  if (!failure) return null;
  const text = failure.rollout ? `Failed in ${failure.rollout}` : "Failed";
  if (!failure.requestId) return <Label tone="danger">{text}</Label>;
  return (
    <Link className="label" data-tone="danger" href={urls.request(failure.requestId)}>
      {text}
    </Link>
  );
}
