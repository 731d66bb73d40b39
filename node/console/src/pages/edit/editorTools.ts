// Search and highlighting. The editor works without them, and loads them when a value needs them.
import { json } from "@codemirror/lang-json";
import { yamlLanguage } from "@codemirror/lang-yaml";
import { bracketMatching, indentOnInput, StreamLanguage, syntaxHighlighting } from "@codemirror/language";
import { properties } from "@codemirror/legacy-modes/mode/properties";
import { search, searchKeymap } from "@codemirror/search";
import type { Extension } from "@codemirror/state";
import { EditorView, keymap } from "@codemirror/view";
import { classHighlighter } from "@lezer/highlight";

import type { Syntax } from "../../syntax";

export { openSearchPanel } from "@codemirror/search";

const PROPERTY_TOKENS: Record<string, string> = { def: "propertyName", quote: "string", header: "keyword" };

const languages: Record<Syntax, Extension> = {
  json: [json(), indentOnInput(), bracketMatching()],
  yaml: yamlLanguage,
  properties: StreamLanguage.define({
    ...properties,
    token: (stream, state) => {
      const token = properties.token(stream, state);
      return token && (PROPERTY_TOKENS[token] ?? token);
    },
  }),
};

const common = [
  syntaxHighlighting(classHighlighter),
  search({ top: true, literal: true, scrollToMatch: (range) => EditorView.scrollIntoView(range, { yMargin: 66 }) }),
  keymap.of(searchKeymap),
  // Escape closes the search, and not the drawer around it.
  EditorView.updateListener.of(({ view }) => {
    for (const control of view.dom.querySelectorAll(".cm-search :is(input, button)")) {
      control.setAttribute("data-mantine-stop-propagation", "true");
    }
  }),
];

export function extensionsFor(syntax: Syntax | undefined): Extension {
  return [common, syntax ? languages[syntax] : []];
}
