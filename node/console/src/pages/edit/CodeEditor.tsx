import { defaultKeymap, history, historyKeymap } from "@codemirror/commands";
import { Compartment, EditorState } from "@codemirror/state";
import { EditorView, highlightSpecialChars, keymap, lineNumbers } from "@codemirror/view";
import { Button } from "@mantine/core";
import { SearchIcon } from "@primer/octicons-react";
import { useQuery } from "@tanstack/react-query";
import { type ReactNode, useEffect, useEffectEvent, useRef } from "react";

import { Copy } from "../../components/CodeBlock";
import { isLarge, syntaxOf } from "../../syntax";
import { hexOf, INVISIBLE } from "../../text";
import { cspNonce } from "../../theme";

interface Props {
  label: string;
  value: string;
  isJson: boolean;
  /** The key, whose extension may tell the syntax of a text. */
  name?: string;
  autoFocus?: boolean;
  /** Without it, the value is read-only. */
  onChange?: (value: string) => void;
}

const extras = new Compartment();

const specialCharacters = highlightSpecialChars({
  specialChars: INVISIBLE,
  render: (code) =>
    Object.assign(document.createElement("span"), {
      className: "invisible",
      textContent: `U+${hexOf(String.fromCodePoint(code))}`,
    }),
});

/**
 * Applies typing over a selection as an editor transaction. Chromium would copy the highlighting of the replaced text
 * into a style attribute, which the Content Security Policy blocks.
 */
const replaceSelectedText = EditorView.domEventHandlers({
  beforeinput: (event, editor): boolean => {
    // The editor's own selection lags behind the browser's, and Chromium reports no target ranges here.
    const selection = document.getSelection();
    if (event.inputType !== "insertText" || event.data === null || selection?.type !== "Range") return false;
    const range = selection.getRangeAt(0);
    const from = editor.posAtDOM(range.startContainer, range.startOffset);
    const to = editor.posAtDOM(range.endContainer, range.endOffset);
    editor.dispatch({
      changes: { from, to, insert: event.data },
      selection: { anchor: from + event.data.length },
      userEvent: "input.type",
      scrollIntoView: true,
    });
    return true;
  },
});

/** Whether every line of `text` ends in exactly CRLF. Such a file is edited with LF, and keeps CRLF in new lines too. */
function usesCrlf(text: string): boolean {
  return text.includes("\r\n") && !/(^|[^\r])\n|\r\r\n/.test(text);
}

/** Tab moves the focus on, as in any other field. */
export function CodeEditor({ label, value, isJson, name = "", autoFocus, onChange }: Props): ReactNode {
  const parent = useRef<HTMLDivElement>(null);
  const view = useRef<EditorView>(undefined);
  const isReadOnly = !onChange;
  const hidesCarriageReturns = !isReadOnly && usesCrlf(value);
  const shown = hidesCarriageReturns ? value.replaceAll("\r\n", "\n") : value;
  const current = useEffectEvent(() => ({ shown, autoFocus }));
  const report = useEffectEvent((text: string): void => {
    onChange?.(hidesCarriageReturns ? text.replace(/\r?\n/g, "\r\n") : text);
  });
  const isSearchable = isLarge(value);
  const syntax = isJson ? "json" : syntaxOf(name, value);
  const { data: tools } = useQuery({
    queryKey: ["code", "editor-tools"],
    queryFn: () => import("./editorTools"),
    enabled: isSearchable || syntax !== undefined,
    staleTime: "static",
  });

  useEffect(() => {
    const editor = new EditorView({
      parent: parent.current ?? undefined,
      doc: current().shown,
      extensions: [
        EditorView.cspNonce.of(cspNonce()),
        // Otherwise editing a value would turn its CRLF into LF.
        EditorState.lineSeparator.of("\n"),
        EditorView.contentAttributes.of({ "aria-label": label, tabindex: "0" }),
        EditorView.lineWrapping,
        lineNumbers(),
        history(),
        keymap.of([...defaultKeymap, ...historyKeymap]),
        specialCharacters,
        isReadOnly ? [EditorState.readOnly.of(true), EditorView.editable.of(false)] : replaceSelectedText,
        extras.of([]),
        EditorView.updateListener.of(({ docChanged, state }) => {
          if (docChanged) report(state.doc.toString());
        }),
      ],
    });
    if (current().autoFocus) editor.focus();
    view.current = editor;
    return () => editor.destroy();
  }, [label, isJson, isReadOnly]);

  // Also after the effect above has made a new editor.
  useEffect(() => {
    if (tools) view.current?.dispatch({ effects: extras.reconfigure(tools.extensionsFor(syntax)) });
  }, [label, isJson, isReadOnly, syntax, tools]);

  useEffect(() => {
    const editor = view.current;
    if (editor && editor.state.doc.toString() !== shown) {
      editor.dispatch({ changes: { from: 0, to: editor.state.doc.length, insert: shown } });
    }
  }, [shown]);

  return (
    <div>
      {(isSearchable || isReadOnly) && (
        <div className="row end editor-tools">
          {isSearchable && (
            <Button
              size="xs"
              variant="default"
              leftSection={<SearchIcon size={14} />}
              disabled={!tools}
              onClick={() => view.current && tools?.openSearchPanel(view.current)}
            >
              Find
            </Button>
          )}
          {isReadOnly && <Copy text={value} />}
        </div>
      )}
      <div className="editor" ref={parent} />
    </div>
  );
}
