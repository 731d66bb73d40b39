// A dialog and an announcement that outlast the row whose button opened them, which any refresh may remove.
import { CloseButton } from "@mantine/core";
import { useFocusReturn } from "@mantine/hooks";
import { CheckCircleIcon } from "@primer/octicons-react";
import { createContext, type ReactNode, use, useEffect, useMemo, useState } from "react";
import { useLocation } from "wouter";

import { ErrorBoundary } from "./ErrorBoundary";
import { Visible } from "./Visible";

const ANNOUNCEMENT_MS = 10_000;

type Dialog = (close: () => void) => ReactNode;

interface Overlays {
  /** It stays until it calls `close`, or another page opens. */
  showDialog: (dialog: Dialog) => void;
  /** Says that something has succeeded. */
  announce: (text: string) => void;
}

const OverlaysContext = createContext<Overlays | undefined>(undefined);

export function useOverlays(): Overlays {
  const overlays = use(OverlaysContext);
  if (!overlays) throw new Error("This component needs an OverlayHost.");
  return overlays;
}

export function OverlayHost({ children }: { children: ReactNode }): ReactNode {
  const [path] = useLocation();
  const [dialog, setDialog] = useState<{ render: Dialog; path: string }>();
  const [announcement, setAnnouncement] = useState<{ text: string }>();
  if (dialog && dialog.path !== path) setDialog(undefined);
  // A Modal returns the focus only if it stays mounted.
  useFocusReturn({ opened: dialog !== undefined });
  useEffect(() => {
    const timer = announcement && setTimeout(() => setAnnouncement(undefined), ANNOUNCEMENT_MS);
    return () => clearTimeout(timer);
  }, [announcement]);
  const overlays = useMemo(
    (): Overlays => ({
      showDialog: (render) => setDialog({ render, path }),
      announce: (text) => setAnnouncement({ text }),
    }),
    [path],
  );
  // The answer to a dialog's action may arrive after another one has been opened.
  const close = (): void => setDialog((open) => (open === dialog ? undefined : open));
  return (
    <OverlaysContext value={overlays}>
      {children}
      {dialog && <ErrorBoundary>{dialog.render(close)}</ErrorBoundary>}
      <div className="announcement" role="status" aria-label="Announcement">
        {announcement && (
          <div className="notice" data-tone="success">
            <CheckCircleIcon />
            <div>
              <Visible text={announcement.text} />
            </div>
            <CloseButton size="sm" aria-label="Dismiss the announcement" onClick={() => setAnnouncement(undefined)} />
          </div>
        )}
      </div>
    </OverlaysContext>
  );
}
