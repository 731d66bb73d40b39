import { VisuallyHidden } from "@mantine/core";
import { KeyIcon, LockIcon, PencilIcon } from "@primer/octicons-react";
import { useWindowVirtualizer } from "@tanstack/react-virtual";
import { Fragment, type ReactNode, useCallback, useDeferredValue, useMemo, useState } from "react";
import { Link } from "wouter";

import { useValues } from "../../api/queries";
import type { EffectiveValue } from "../../api/types";
import { useRefusal } from "../../auth/login";
import { Expiry } from "../../components/Expiry";
import { OpenRequestsLabel, useOpenRequests } from "../../components/OpenRequests";
import { Label, NamespaceLink, SearchInput } from "../../components/page";
import { hasText, SchemaHint, useHints } from "../../components/SchemaHint";
import { Empty, ErrorAlert, Pending } from "../../components/states";
import { ValueSummary } from "../../components/ValueSummary";
import { KeyText } from "../../components/Visible";
import { keyMatches, keyParameter, shownKey } from "../../keys";
import { count } from "../../text";
import { setQuery, urls, useQueryParameters } from "../../urls";
import { summaryOf } from "../../values";
import { KeyDrawer } from "./KeyDrawer";
import { useWithheld, WithheldLabel } from "./withheld";

const ROW_HEIGHT = 41;
const HINT_HEIGHT = 18;

/** `parent` is the nearest readable namespace that this one inherits from. */
export function ValueList({ namespace, parent }: { namespace: string; parent?: string }): ReactNode {
  const parameters = useQueryParameters();
  const search = parameters.get("q") ?? "";
  const needle = useDeferredValue(search.toLowerCase());
  const query = useValues(namespace);
  const mayEdit = !useRefusal(namespace, "editor");
  const above = useValues(parent).data;
  const inherited = useMemo(() => new Map(above?.items.map((value) => [value.key, value])), [above]);
  const matching = useMemo(() => {
    const matches = (value: EffectiveValue): boolean =>
      keyMatches(value.key, needle) || summaryOf(value).toLowerCase().includes(needle);
    return (needle ? query.data?.items.filter(matches) : query.data?.items) ?? [];
  }, [query.data, needle]);
  if (!query.data) return <Pending query={query} />;

  const { items, complete } = query.data;
  const overridden = ({ key, origin }: EffectiveValue): EffectiveValue | undefined =>
    origin === namespace ? inherited.get(key) : undefined;
  const selectedKey = keyParameter(parameters);
  const selected = items.find(({ key }) => key === selectedKey);
  return (
    <>
      <div className="row">
        <SearchInput label="Search keys and values" value={search} onChange={(q) => setQuery({ q })} />
        {search && <Link href={urls.search({ q: search })}>Search all namespaces</Link>}
        <span className="muted push" role="status">
          {needle && `${matching.length.toLocaleString("en")} of `}
          {count(items.length, "key")}
          {!complete && " so far…"}
        </span>
      </div>
      <ErrorAlert error={query.error} retry={query.refetch} />
      <div className="panel">
        {matching.length > 0 ? (
          <Rows namespace={namespace} values={matching} search={search} mayEdit={mayEdit} overridden={overridden} />
        ) : search ? (
          <Empty title="No key or value in this namespace matches" />
        ) : (
          <Empty icon={KeyIcon} title="This namespace has no values">
            Choose a namespace below it
            {mayEdit && (
              <>
                , or <Link href={urls.edit(namespace)}>add keys or import a file</Link>
              </>
            )}
            .
          </Empty>
        )}
      </div>
      {selected && (
        <KeyDrawer
          namespace={namespace}
          value={selected}
          overridden={overridden(selected)}
          onClose={() => setQuery({ key: null })}
        />
      )}
    </>
  );
}

interface RowsProps {
  namespace: string;
  values: EffectiveValue[];
  search: string;
  mayEdit: boolean;
  overridden: (value: EffectiveValue) => EffectiveValue | undefined;
}

/** Lets a long name wrap after its separators, and not within a word. */
function WrappingKey({ name }: { name: string }): ReactNode {
  return shownKey(name)
    .split(/(?<=[./_])/)
    .map((part, index) => (
      <Fragment key={index}>
        {index > 0 && <wbr />}
        <KeyText name={part} />
      </Fragment>
    ));
}

/** Renders and measures only the rows near the screen. */
function Rows({ namespace, values, search, mayEdit, overridden }: RowsProps): ReactNode {
  const [body, setBody] = useState<HTMLElement | null>(null);
  const open = useOpenRequests(namespace);
  const { hints } = useHints(namespace);
  const findWithheld = useWithheld(namespace);
  const scrollMargin = body?.offsetTop ?? 0;
  const rows = useWindowVirtualizer({
    count: values.length,
    estimateSize: (index) => ROW_HEIGHT + (hasText(hints.get(values[index]?.key ?? "")) ? HINT_HEIGHT : 0),
    getItemKey: useCallback((index: number) => values[index]?.key ?? index, [values]),
    overscan: 10,
    scrollMargin,
  });
  return (
    <div
      className={mayEdit ? "values editable" : "values"}
      role="table"
      aria-label="Effective values"
      aria-rowcount={values.length + 1}
    >
      <div role="row" aria-rowindex={1} className="head">
        {["Key", "Value", "Origin", "Version"].map((name) => (
          <span key={name} role="columnheader">
            {name}
          </span>
        ))}
        {mayEdit && (
          <span role="columnheader">
            <VisuallyHidden>Actions</VisuallyHidden>
          </span>
        )}
      </div>
      <div role="rowgroup" ref={setBody} style={{ height: rows.getTotalSize() }}>
        {rows.getVirtualItems().map(({ index, start }) => {
          const value = values[index];
          if (!value) return null;
          const hidden = overridden(value);
          const withheld = findWithheld(value);
          return (
            <div
              key={value.key}
              role="row"
              aria-rowindex={index + 2}
              ref={rows.measureElement}
              data-index={index}
              style={{ top: start - scrollMargin }}
            >
              <span role="cell">
                <Link className="key" href={urls.browse(namespace, { q: search, key: value.key })} data-item>
                  <WrappingKey name={value.key} />
                </Link>{" "}
                <OpenRequestsLabel requests={open.get(value.key)} />{" "}
                {value.deprecated && <Label tone="warning">Deprecated</Label>}
                <SchemaHint hint={hints.get(value.key)} />
              </span>
              <span role="cell" className={value.expiresAt || withheld ? "mono expiring" : "mono"}>
                {value.sensitive && <LockIcon size={12} aria-label="Secret" />}
                <span>
                  <ValueSummary value={value} />
                </span>
                <Expiry at={value.expiresAt} />
                {withheld && <WithheldLabel namespace={namespace} change={withheld} />}
              </span>
              <span role="cell" className={value.origin === namespace && !hidden ? "muted small own" : "muted small"}>
                {value.origin !== namespace ? (
                  <>
                    Inherited from <NamespaceLink path={value.origin} />
                  </>
                ) : hidden ? (
                  <>
                    Overrides <NamespaceLink path={hidden.origin} />
                  </>
                ) : (
                  "Set here"
                )}
              </span>
              <span role="cell" className="muted">
                {value.version}
              </span>
              {mayEdit && (
                <span role="cell">
                  {/* An inherited key may be final, which only its drawer finds out. */}
                  {value.origin === namespace && (
                    <Link className="icon-action" href={urls.edit(namespace, value.key)} title="Edit this key">
                      <PencilIcon />
                    </Link>
                  )}
                </span>
              )}
            </div>
          );
        })}
      </div>
    </div>
  );
}
