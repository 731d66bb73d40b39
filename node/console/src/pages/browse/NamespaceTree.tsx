import { ChevronDownIcon, ChevronRightIcon, FileDirectoryFillIcon } from "@primer/octicons-react";
import { type ReactNode, useState } from "react";
import { Link, useLocation } from "wouter";

import { NamespaceSelect, SearchInput } from "../../components/page";
import { ancestorsOf, isWithin } from "../../paths";
import { includesIgnoringCase } from "../../text";
import { urls } from "../../urls";

/** A larger tree starts with only the way to the current namespace open. */
const MAX_OPEN = 40;

export function NamespaceTree({ paths, current }: { paths: string[]; current: string }): ReactNode {
  const [search, setSearch] = useState("");
  const [toggled, setToggled] = useState<Record<string, boolean>>({});
  const [, navigate] = useLocation();
  const shown = new Set(paths.filter((path) => includesIgnoringCase(path, search)));
  const children = new Map<string | undefined, string[]>();
  for (const path of shown) {
    const parent = ancestorsOf(path).find((ancestor) => shown.has(ancestor));
    children.set(parent, [...(children.get(parent) ?? []), path]);
  }

  const branch = (parent?: string): ReactNode => (
    <ul>
      {children.get(parent)?.map((path) => {
        const isOpen = toggled[path] ?? (shown.size <= MAX_OPEN || isWithin(current, path));
        return (
          <li key={path}>
            <div className="tree-row">
              {children.has(path) && (
                <button
                  type="button"
                  aria-label={`Namespaces below ${path}`}
                  aria-expanded={isOpen}
                  onClick={() => setToggled({ ...toggled, [path]: !isOpen })}
                >
                  {isOpen ? <ChevronDownIcon size={12} /> : <ChevronRightIcon size={12} />}
                </button>
              )}
              <Link href={urls.browse(path)} title={path} aria-current={path === current ? "page" : undefined}>
                <FileDirectoryFillIcon /> {parent ? path.slice(parent.length).replace(/^\//, "") : path}
              </Link>
            </div>
            {isOpen && children.has(path) && branch(path)}
          </li>
        );
      })}
    </ul>
  );

  return (
    <>
      <nav className="tree stack tight" aria-label="Namespaces">
        <SearchInput label="Find a namespace" value={search} onChange={setSearch} />
        {shown.size > 0 ? branch() : <p className="muted">No namespace matches.</p>}
      </nav>
      <div className="single-column">
        <NamespaceSelect
          label="Namespace"
          hideLabel
          none="Choose a namespace"
          value={current}
          onChange={(path) => navigate(urls.browse(path))}
        />
      </div>
    </>
  );
}
