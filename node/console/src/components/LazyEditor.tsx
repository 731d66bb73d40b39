import { onDemand } from "./onDemand";

/** The editor is a third of the console's code, so it loads when a value is opened. */
export const CodeEditor = onDemand("editor", async () => (await import("../pages/edit/CodeEditor")).CodeEditor);
