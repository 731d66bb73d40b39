import type { ReactNode } from "react";

import type { Schemas } from "../../api/types";
import { Visible } from "../../components/Visible";
import { BOX, plotOf } from "./plot";

const clock = new Intl.DateTimeFormat(undefined, { timeStyle: "medium" });

interface Props {
  check: Schemas["ObservedCheck"];
  changedAt: string | null | undefined;
}

export function CheckPlot({ check, changedAt }: Props): ReactNode {
  const { name, threshold, value, samples = [] } = check;
  const plot = plotOf(check, changedAt);
  const last = plot?.points.at(-1);
  const summary = `${name} went from ${samples[0]?.value} to ${samples.at(-1)?.value}; ${threshold}`;
  return (
    <figure className="panel padded plot" data-tone={value == null ? "neutral" : last?.isBeyond ? "danger" : "info"}>
      <figcaption className="row wraps">
        <strong>
          <Visible text={name} />
        </strong>
        <strong className="toned push">{value == null ? "No data" : rounded(value)}</strong>
        <span className="muted small">{threshold}</span>
      </figcaption>
      {plot && (
        <svg viewBox={`0 0 ${BOX.width} ${BOX.height}`} role="img" aria-label={summary}>
          {plot.changeX !== undefined && (
            <>
              <line x1={plot.changeX} x2={plot.changeX} y1={2} y2={BOX.bottom + 4} />
              <text
                x={plot.changeX}
                y={11}
                {...(plot.changeX > BOX.width / 2 ? { dx: -4, textAnchor: "end" } : { dx: 4 })}
              >
                change
              </text>
            </>
          )}
          {plot.thresholdY !== undefined && (
            <line className="threshold" x1={BOX.left} x2={BOX.right} y1={plot.thresholdY} y2={plot.thresholdY} />
          )}
          <polyline points={plot.points.map(({ x, y }) => `${x},${y}`).join(" ")} />
          <circle cx={last?.x} cy={last?.y} r={3} />
          <text x={BOX.left} y={BOX.height - 1}>
            {clock.format(plot.from)}
          </text>
          <text x={BOX.right} y={BOX.height - 1} textAnchor="end">
            {clock.format(plot.to)}
          </text>
        </svg>
      )}
    </figure>
  );
}

/** Shortens a ratio such as 0.3456904761904762. Whole numbers and infinities stay as they are. */
function rounded(value: string): string {
  const number = Number(value);
  return Number.isFinite(number) && !Number.isInteger(number) ? String(Number(number.toPrecision(4))) : value;
}
