// Places the samples of a metric check, its threshold and the moment of the change in a box.
import type { Schemas } from "../../api/types";

export const BOX = { width: 300, height: 110, left: 6, right: 294, top: 20, bottom: 92 };

export interface Plot {
  points: { x: number; y: number; isBeyond: boolean }[];
  thresholdY?: number;
  changeX?: number;
  from: number;
  to: number;
}

/** Maps the range of `values` onto `start` to `end`, and a single value to the middle. */
function scale(values: number[], start: number, end: number): (value: number) => number {
  const least = Math.min(...values);
  const range = Math.max(...values) - least;
  return (value) => start + (end - start) * (range === 0 ? 0.5 : (value - least) / range);
}

/** Undefined for a check without samples. */
export function plotOf(
  { samples = [], threshold }: Pick<Schemas["ObservedCheck"], "samples" | "threshold">,
  changedAt: string | null | undefined,
): Plot | undefined {
  if (samples.length === 0) return undefined;
  const [side, limitText] = threshold.split(" ");
  const limit = Number(limitText);
  const change = Date.parse(changedAt ?? "");
  const numbers = samples.map(({ at, value }) => ({ time: Date.parse(at), value: Number(value) }));
  const times = [change, ...numbers.map(({ time }) => time)].filter(Number.isFinite);
  const xOf = scale(times, BOX.left, BOX.right);
  const yOf = scale([limit, ...numbers.map(({ value }) => value)].filter(Number.isFinite), BOX.bottom, BOX.top);
  return {
    points: numbers.map(({ time, value }) => ({
      x: xOf(time),
      y: yOf(value),
      isBeyond: side === "min" ? value < limit : value > limit,
    })),
    thresholdY: Number.isFinite(limit) ? yOf(limit) : undefined,
    changeX: Number.isFinite(change) ? xOf(change) : undefined,
    from: Math.min(...times),
    to: Math.max(...times),
  };
}
