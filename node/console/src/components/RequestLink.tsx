// Links to a request by its name, where the nodes give only its ID.
import { useQuery } from "@tanstack/react-query";
import type { ReactNode } from "react";
import { Link } from "wouter";

import { requestNameQuery } from "../api/queries";
import { urls } from "../urls";
import { Visible } from "./Visible";

export function RequestLink({ id, prefix }: { id: string; prefix?: string }): ReactNode {
  const name = useQuery(requestNameQuery(id)).data ?? id;
  return (
    <Link href={urls.request(id)}>
      <Visible text={prefix ? `${prefix} ${name}` : name} />
    </Link>
  );
}
