// Tells the review form that parts of the diff are not on the page.
import { createContext, use, useEffect } from "react";

/** Adds to the number of such parts. */
export const CutContext = createContext<((by: number) => void) | undefined>(undefined);

export function useReportCut(isCut: boolean): void {
  const add = use(CutContext);
  useEffect(() => {
    if (!isCut || !add) return;
    add(1);
    return () => add(-1);
  }, [isCut, add]);
}
