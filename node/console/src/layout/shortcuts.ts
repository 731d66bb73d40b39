import { useWindowEvent } from "@mantine/hooks";
import { useRef } from "react";
import { useLocation } from "wouter";

/** The main navigation. `g` and then `key` goes to a section. */
export const SECTIONS = [
  { label: "Now", href: "/", key: "n", paths: /^\/(requests\/.*|review)?$/ },
  { label: "Browse", href: "/browse", key: "b", paths: /^\/(browse|edit|history|settings|new-namespace)/ },
  { label: "Activity", href: "/activity", key: "t", paths: /^\/activity/ },
  { label: "Search", href: "/search", key: "s", paths: /^\/search/ },
  { label: "Compare", href: "/compare", key: "d", paths: /^\/compare/ },
  { label: "Audit", href: "/audit", key: "a", paths: /^\/audit/ },
  { label: "Cluster", href: "/cluster", key: "c", paths: /^\/cluster/ },
];

export const SHORTCUTS: [description: string, keys: string][] = [
  ...SECTIONS.map(({ label, key }): [string, string] => [`Go to ${label}`, `g ${key}`]),
  ["Next request or key", "j"],
  ["Previous request or key", "k"],
  ["Search this page", "/"],
  ["Write a review", "r"],
  ["Show this list", "?"],
];

function moveFocus(by: number): void {
  const items = [...document.querySelectorAll<HTMLElement>("[data-item]")];
  const current = items.findIndex((item) => item.contains(document.activeElement));
  items[current < 0 ? 0 : current + by]?.focus();
}

/** No shortcut decides or submits anything. */
export function useShortcuts(showHelp: () => void): void {
  const [, navigate] = useLocation();
  const previous = useRef("");
  useWindowEvent("keydown", (event) => {
    const typing = "input, textarea, select, [contenteditable], [role=dialog]";
    if (event.ctrlKey || event.metaKey || event.altKey) return;
    if (event.target instanceof Element && event.target.closest(typing)) return;
    const section = previous.current === "g" ? SECTIONS.find(({ key }) => key === event.key) : undefined;
    previous.current = event.key;
    if (section) navigate(section.href);
    else if (event.key === "j" || event.key === "k") moveFocus(event.key === "j" ? 1 : -1);
    else if (event.key === "/") [...document.querySelectorAll<HTMLElement>("input[type=search]")].at(-1)?.focus();
    else if (event.key === "r") document.getElementById("review-comment")?.focus();
    else if (event.key === "?") showHelp();
    else return;
    event.preventDefault();
  });
}
