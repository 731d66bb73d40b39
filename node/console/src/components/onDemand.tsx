import { useQuery } from "@tanstack/react-query";
import type { ComponentType, ReactNode } from "react";

import { Loading } from "./states";

/** A component whose code loads when it is first shown. React's `lazy` would hold its fallback for 300 ms. */
export function onDemand<Props extends object>(
  name: string,
  load: () => Promise<ComponentType<Props>>,
): (props: Props) => ReactNode {
  return function OnDemand(props) {
    const { data: Loaded, error } = useQuery({ queryKey: ["code", name], queryFn: load, staleTime: "static" });
    if (error) throw error;
    return Loaded ? <Loaded {...props} /> : <Loading />;
  };
}
