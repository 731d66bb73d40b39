// Files that are dropped on the window, and their way from Browse to the editor.
import { useWindowEvent } from "@mantine/hooks";
import { useEffect, useEffectEvent, useState } from "react";

/** Takes a file dropped anywhere in the window. True while one is held over it. */
export function useFileDrop(onFile: (file: File) => void): boolean {
  const [isDragging, setDragging] = useState(false);
  useWindowEvent("dragover", (event) => {
    if (!event.dataTransfer?.types.includes("Files")) return;
    event.preventDefault();
    setDragging(true);
  });
  useWindowEvent("dragleave", (event) => setDragging(event.relatedTarget !== null && isDragging));
  const drop = (event: DragEvent): void => {
    const file = event.dataTransfer?.files[0];
    setDragging(false);
    if (!file) return;
    event.preventDefault();
    // An editor would also paste the file's text.
    event.stopPropagation();
    onFile(file);
  };
  const onDrop = useEffectEvent(drop);
  useEffect(() => {
    addEventListener("drop", onDrop, true);
    return () => removeEventListener("drop", onDrop, true);
  }, []);
  return isDragging;
}

/** Not in the history's state, where going back or reloading would import the file again. */
let handedOver: { namespace: string; file: File } | undefined;

export function handToEditor(namespace: string, file: File): void {
  handedOver = { namespace, file };
}

/** Takes the file that was handed to the editor of `namespace`, once. */
export function useHandedFile(namespace: string, onFile: (file: File) => void): void {
  const take = useEffectEvent(() => {
    if (handedOver?.namespace === namespace) onFile(handedOver.file);
    handedOver = undefined;
  });
  useEffect(() => take(), []);
}
