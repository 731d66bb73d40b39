// Parts that most pages have.
import { NativeSelect, TextInput } from "@mantine/core";
import { useDocumentTitle } from "@mantine/hooks";
import { SearchIcon } from "@primer/octicons-react";
import type { ReactNode } from "react";
import { Link } from "wouter";

import { useIsUnreadable, useNamespaces } from "../api/queries";
import { urls } from "../urls";
import { Visible } from "./Visible";

interface PageHeaderProps {
  title: string;
  /** After the title, in grey. */
  suffix?: string;
  actions?: ReactNode;
  children?: ReactNode;
}

export function PageHeader({ title, suffix, actions, children }: PageHeaderProps): ReactNode {
  useDocumentTitle(`${title} · Confman`);
  return (
    <div className="page-header">
      <div>
        <h1>
          <Visible text={title} /> {suffix && <span className="suffix">{suffix}</span>}
        </h1>
        {children && <div className="row muted">{children}</div>}
      </div>
      {actions && <div className="row">{actions}</div>}
    </div>
  );
}

interface Tab {
  label: string;
  href: string;
  isCurrent: boolean;
  badge?: string;
}

export function TabLinks({ label, tabs }: { label: string; tabs: Tab[] }): ReactNode {
  return (
    <nav className="tabs" aria-label={label}>
      {tabs.map((tab) => (
        <Link key={tab.label} href={tab.href} aria-current={tab.isCurrent ? "page" : undefined}>
          {tab.label} {tab.badge && <span className="counter">{tab.badge}</span>}
        </Link>
      ))}
    </nav>
  );
}

export function Label({ tone, children }: { tone?: string; children: ReactNode }): ReactNode {
  return (
    <span className="label" data-tone={tone}>
      {children}
    </span>
  );
}

/** Plain text for a namespace that is gone, or that this login cannot read. */
export function NamespaceLink({ path }: { path: string }): ReactNode {
  if (useIsUnreadable(path)) return <span className="namespace">{path}</span>;
  return (
    <Link className="namespace" href={urls.browse(path)}>
      {path}
    </Link>
  );
}

interface FieldProps {
  label: string;
  value: string;
  onChange: (value: string) => void;
}

/** The shortcut `/` focuses the last one on the page. */
export function SearchInput({ label, value, onChange }: FieldProps): ReactNode {
  return (
    <TextInput
      className="search"
      type="search"
      aria-label={label}
      placeholder={label}
      leftSection={<SearchIcon />}
      value={value}
      onChange={(event) => onChange(event.target.value)}
    />
  );
}

interface NamespaceSelectProps extends FieldProps {
  /** What the empty choice is called. */
  none: string;
  hideLabel?: boolean;
}

export function NamespaceSelect({ label, value, onChange, none, hideLabel }: NamespaceSelectProps): ReactNode {
  const paths = useNamespaces().data?.map(({ path }) => path) ?? [];
  const groups = new Map<string, string[]>();
  for (const path of new Set([...paths, value].filter(Boolean))) {
    const top = path.split("/")[1] ?? "";
    groups.set(top, [...(groups.get(top) ?? []), path]);
  }
  const options = [...groups].map(([group, items]) => (items.length > 1 ? { group, items } : items.join()));
  return (
    <NativeSelect
      {...(hideLabel ? { "aria-label": label } : { label })}
      data={[{ value: "", label: none }, ...options]}
      value={value}
      onChange={(event) => onChange(event.target.value)}
    />
  );
}

export function Facts({ facts }: { facts: [name: string, value: ReactNode][] }): ReactNode {
  return (
    <dl className="facts">
      {facts
        .filter(([, value]) => Boolean(value) || value === 0)
        .map(([name, value]) => (
          <div key={name}>
            <dt>{name}</dt>
            <dd>{value}</dd>
          </div>
        ))}
    </dl>
  );
}

/** A table that scrolls sideways on a phone. */
export function DataTable({
  label,
  head,
  children,
}: {
  label: string;
  head: string[];
  children: ReactNode;
}): ReactNode {
  return (
    <div className="panel scrolls" role="region" aria-label={label} tabIndex={0}>
      <table className="data">
        <thead>
          <tr>
            {head.map((name) => (
              <th key={name}>{name}</th>
            ))}
          </tr>
        </thead>
        <tbody>{children}</tbody>
      </table>
    </div>
  );
}
