import { type ReactNode, useSyncExternalStore } from "react";

import { timeLeft } from "../text";

const relative = new Intl.RelativeTimeFormat("en");
const absolute = new Intl.DateTimeFormat(undefined, { dateStyle: "medium", timeStyle: "medium" });
const zoned = new Intl.DateTimeFormat(undefined, { dateStyle: "medium", timeStyle: "long" });

function everyMinute(listener: () => void): () => void {
  const timer = setInterval(listener, 60_000);
  return () => clearInterval(timer);
}

function ago(time: Date): string {
  const minutes = Math.floor((Date.now() - time.getTime()) / 60_000);
  if (minutes < 1) return "just now";
  if (minutes < 60) return relative.format(-minutes, "minute");
  if (minutes < 24 * 60) return relative.format(-Math.floor(minutes / 60), "hour");
  if (minutes < 30 * 24 * 60) return relative.format(-Math.floor(minutes / (24 * 60)), "day");
  return `on ${time.toLocaleDateString(undefined, { dateStyle: "medium" })}`;
}

export function Time({ at, exact = false }: { at: string; exact?: boolean }): ReactNode {
  const time = new Date(at);
  const text = useSyncExternalStore(everyMinute, () => (exact ? absolute.format(time) : ago(time)));
  return (
    <time dateTime={at} title={exact ? at : absolute.format(time)}>
      {text}
    </time>
  );
}

/** With its time zone, for a time that people agree on. */
export function Moment({ at }: { at: string }): ReactNode {
  return (
    <time dateTime={at} title={at}>
      {zoned.format(new Date(at))}
    </time>
  );
}

function everySecond(listener: () => void): () => void {
  const timer = setInterval(listener, 1000);
  return () => clearInterval(timer);
}

export function Countdown({ to }: { to: string }): ReactNode {
  const text = useSyncExternalStore(everySecond, () => timeLeft(Date.parse(to) - Date.now()));
  return (
    <time className="countdown" role="timer" dateTime={to} title={zoned.format(new Date(to))}>
      {text}
    </time>
  );
}
