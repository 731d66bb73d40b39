// Tells the review form that parts of the diff are not on the page, and lets it show them.
import { createContext, use, useEffect, useMemo, useReducer, useState } from "react";

/** `add` changes the number of such parts. */
interface Cuts {
  add?: (by: number) => void;
  showsAll?: boolean;
}

export const CutContext = createContext<Cuts>({});

/** For a page that provides `CutContext`. `showAll` is undefined once it has been called. */
export function useCuts(): { context: Cuts; isCut: boolean; showAll?: () => void } {
  const [cuts, add] = useReducer((sum: number, by: number) => sum + by, 0);
  const [showsAll, setShowsAll] = useState(false);
  const context = useMemo(() => ({ add, showsAll }), [showsAll]);
  return { context, isCut: cuts > 0, showAll: showsAll ? undefined : () => setShowsAll(true) };
}

export function useReportCut(isCut: boolean): void {
  const { add } = use(CutContext);
  useEffect(() => {
    if (!isCut || !add) return;
    add(1);
    return () => add(-1);
  }, [isCut, add]);
}

/** How many of `total` items to render. */
export function useShown(first: number, total: number): [number, (shown: number) => void] {
  const [chosen, setChosen] = useState(first);
  const shown = use(CutContext).showsAll ? Infinity : chosen;
  useReportCut(shown < total);
  return [shown, setChosen];
}
