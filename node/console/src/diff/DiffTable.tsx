import { UnfoldIcon } from "@primer/octicons-react";
import { Fragment, type ReactNode, useMemo, useState } from "react";

import { ShowMore } from "../components/ShowMore";
import { InOrder } from "../components/Visible";
import { count } from "../text";
import { useShown } from "./cut";
import { type Piece, piecesOf } from "./pieces";
import { alignLines, foldRows, type Row } from "./rows";

const FIRST_ROWS = 200;

interface Props {
  before?: string;
  after?: string;
  isSplit: boolean;
}

/** A real table, so that the browser can search it, a screen reader can read it and a thousand of them stay fast. */
export function DiffTable({ before, after, isSplit }: Props): ReactNode {
  const [expanded, setExpanded] = useState<ReadonlySet<number>>(new Set());
  const [opened, setOpened] = useState<ReadonlySet<string>>(new Set());
  const folds = { opened, onOpen: (fold: string) => setOpened(new Set([...opened, fold])) };
  const rows = useMemo(() => alignLines(before, after), [before, after]);
  const items = useMemo(() => foldRows(rows, expanded), [rows, expanded]);
  const [shown, setShown] = useShown(FIRST_ROWS, items.length);

  const body: ReactNode[] = [];
  // In one column, the added lines of a run follow all of its removed ones.
  let added: ReactNode[] = [];
  for (const [index, item] of items.slice(0, shown).entries()) {
    if (!("changed" in item && item.changed)) {
      body.push(...added);
      added = [];
    }
    if ("start" in item) {
      body.push(
        <tr key={index} className="fold">
          <td colSpan={isSplit ? 4 : 3}>
            <button type="button" onClick={() => setExpanded(new Set([...expanded, item.start]))}>
              <UnfoldIcon /> Show {count(item.length, "unchanged line")}
            </button>
          </td>
        </tr>,
      );
    } else if (isSplit) {
      body.push(<SplitRow key={index} row={item} {...folds} />);
    } else if (item.changed) {
      if (item.before) body.push(<UnifiedRow key={`-${index}`} row={item} {...folds} side="before" />);
      if (item.after) added.push(<UnifiedRow key={`+${index}`} row={item} {...folds} side="after" />);
    } else {
      body.push(<UnifiedRow key={index} row={item} {...folds} side="after" />);
    }
  }

  return (
    <>
      <table className="diff">
        <colgroup>
          <col className="number" />
          {isSplit && <col />}
          <col className="number" />
          <col />
        </colgroup>
        <tbody>{body.concat(added)}</tbody>
      </table>
      <ShowMore shown={shown} total={items.length} noun="line" step={1000} onChange={setShown} />
    </>
  );
}

type Side = "before" | "after";

function kindOf(row: Row, side: Side): string | undefined {
  if (!row[side]) return "filler";
  if (!row.changed) return undefined;
  return side === "before" ? "removed" : "added";
}

interface RowProps {
  row: Row;
  /** The names of the folds within lines that the reader has opened. */
  opened: ReadonlySet<string>;
  onOpen: (fold: string) => void;
}

function SplitRow(props: RowProps): ReactNode {
  const { row } = props;
  return (
    <tr>
      {(["before", "after"] as const).flatMap((side) => [
        <td key={`${side}-number`} className="number" data-kind={kindOf(row, side)} data-number={row[side]?.number} />,
        <Code key={side} {...props} side={side} />,
      ])}
    </tr>
  );
}

function UnifiedRow(props: RowProps & { side: Side }): ReactNode {
  const { row, side } = props;
  const kind = kindOf(row, side);
  return (
    <tr>
      <td className="number" data-kind={kind} data-number={kind === "added" ? undefined : row.before?.number} />
      <td className="number" data-kind={kind} data-number={kind === "removed" ? undefined : row.after?.number} />
      <Code {...props} />
    </tr>
  );
}

function Code({ row, side, opened, onOpen }: RowProps & { side: Side }): ReactNode {
  const kind = kindOf(row, side);
  const fold = ({ text, place }: Piece): ReactNode => {
    // Both sides give a fold the same name, so they open together.
    const name = `${row.before?.number ?? 0} ${place}`;
    if (opened.has(name)) return <InOrder text={text} />;
    return (
      <button type="button" className="fold-inline" onClick={() => onOpen(name)}>
        <UnfoldIcon size={12} /> Show {count(Array.from(text).length, "unchanged character")}
      </button>
    );
  };
  return (
    <td className="code" data-kind={kind}>
      <Highlighted kind={kind} pieces={piecesOf(row)[side]} fold={fold} />
    </td>
  );
}

interface HighlightedProps {
  kind?: string;
  pieces: Piece[];
  /** Renders a folded piece. Without it, the whole line is shown. */
  fold?: (piece: Piece) => ReactNode;
}

export function Highlighted({ kind, pieces, fold }: HighlightedProps): ReactNode {
  const render = (piece: Piece): ReactNode => {
    if (piece.kind === "folded" && fold) return fold(piece);
    const text = <InOrder text={piece.text} />;
    return piece.kind === "marked" ? <mark>{text}</mark> : text;
  };
  const Tag = kind === "removed" ? "del" : kind === "added" ? "ins" : "span";
  return (
    <Tag>
      {pieces.map((piece, index) => (
        <Fragment key={index}>{render(piece)}</Fragment>
      ))}
    </Tag>
  );
}
