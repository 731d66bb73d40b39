import { Button, NativeSelect, TextInput } from "@mantine/core";
import { useDebouncedCallback } from "@mantine/hooks";
import { DownloadIcon, HistoryIcon, PulseIcon } from "@primer/octicons-react";
import { type ReactNode, useEffect, useMemo, useRef, useState } from "react";
import { useLocation } from "wouter";

import { api, dataOf, fresh, hasStatus } from "../../api/client";
import { useSingleMutation } from "../../api/mutation";
import { deliveriesInterval } from "../../api/polling";
import { allPages, MAX_PAGE, usePages } from "../../api/queries";
import type { Schemas } from "../../api/types";
import { TYPING_PAUSE_MS } from "../../api/writes";
import { canWrite, useLogin } from "../../auth/login";
import { FreezeNotice } from "../../components/FreezeNotice";
import { NamespaceSelect, PageHeader } from "../../components/page";
import { Empty, ErrorAlert, LoadMore, Pending } from "../../components/states";
import { download, exportName } from "../../download";
import { keyParameter, shownKey } from "../../keys";
import { namespaceTarget } from "../../paths";
import { count, localTime } from "../../text";
import { setQuery, urls, useQueryParameters } from "../../urls";
import { ActivityRow } from "./ActivityRow";
import { activityCsv, joinPages } from "./changes";
import { RestoreDialog, utcTime } from "./RestoreDialog";

const RANGES = [
  { value: "1h", label: "Last hour", hours: 1 },
  { value: "24h", label: "Last 24 hours", hours: 24 },
  { value: "7d", label: "Last 7 days", hours: 7 * 24 },
  { value: "30d", label: "Last 30 days", hours: 30 * 24 },
  { value: "all", label: "All time" },
  { value: "custom", label: "Custom" },
];

interface Filter {
  range: string;
  from?: string;
  to?: string;
  key?: string;
  author?: string;
}

function filterOf(parameters: URLSearchParams): Filter {
  const [from, to, author] = ["from", "to", "author"].map((name) => parameters.get(name) ?? undefined);
  const named = RANGES.find(({ value }) => value === parameters.get("range"));
  return { range: (from ?? to) ? "custom" : (named?.value ?? "1h"), from, to, key: keyParameter(parameters), author };
}

function startOf({ range, from }: Filter): string | undefined {
  const hours = RANGES.find(({ value }) => value === range)?.hours;
  return hours ? new Date(Date.now() - hours * 3_600_000).toISOString() : from;
}

/** "Last hour" moves, but a cursor is valid only for its own query, so the start time travels with it. */
async function readPage(
  namespace: string,
  filter: Filter,
  limit: string,
  next?: string,
): Promise<Schemas["ActivityPage"]> {
  const [cursor, start] = next?.split("|") ?? [];
  const from = start ?? startOf(filter);
  const params = {
    path: { path: namespaceTarget(namespace) },
    query: { ...fresh(), from, to: filter.to, key: filter.key, author: filter.author, limit, cursor },
  };
  const page = await dataOf(api.GET("/api/v1/activity/{path}", { params }));
  if (page.pagination.nextCursor && from) page.pagination.nextCursor += `|${from}`;
  return page;
}

export function ActivityPage({ namespace }: { namespace: string }): ReactNode {
  const { me } = useLogin();
  const filter = filterOf(useQueryParameters());
  const [isRestoring, setRestoring] = useState(false);
  const pages = usePages(
    ["values", namespace, "activity", filter],
    (next) => readPage(namespace, filter, "30", next),
    deliveriesInterval,
  );
  const changes = useMemo(() => pages.data && joinPages(pages.data), [pages.data]);
  const exporting = useSingleMutation({
    mutationFn: async () => {
      const all = await allPages((next) => readPage(namespace, filter, MAX_PAGE, next));
      const name = exportName("activity", namespace, { ...filter, from: startOf(filter) });
      download(`${name}.csv`, activityCsv(joinPages(all)));
    },
  });
  return (
    <div className="stack narrow">
      <PageHeader
        title="Activity"
        actions={
          <>
            {me.roles.some(({ role }) => canWrite(role)) && (
              <Button variant="default" leftSection={<HistoryIcon />} onClick={() => setRestoring(true)}>
                Restore to a time
              </Button>
            )}
            <Button
              variant="default"
              leftSection={<DownloadIcon />}
              loading={exporting.isPending}
              onClick={() => exporting.mutate()}
            >
              Export CSV
            </Button>
          </>
        }
      >
        What changed in a namespace, below it, and in the values that it inherits.
      </PageHeader>
      <Filters namespace={namespace} filter={filter} />
      <FreezeNotice namespace={namespace} />
      <ErrorAlert error={exporting.error} />
      {hasStatus(pages.error, 404) ? (
        <Empty title="Namespace not found">It does not exist, or you have no role in it.</Empty>
      ) : !changes ? (
        <Pending query={pages} />
      ) : changes.length === 0 && !pages.hasNextPage ? (
        <Empty
          icon={PulseIcon}
          title={`No ${(filter.key ?? filter.author) ? "matching " : ""}changes in this time range`}
        >
          {filter.range !== "all" && (
            <Button variant="default" onClick={() => setQuery({ range: "all", from: null, to: null })}>
              Show all time
            </Button>
          )}
        </Empty>
      ) : (
        <section className="panel" aria-label="Activity">
          <div className="panel-header" role="status">
            {pages.hasNextPage && "The newest "}
            {count(changes.length, "change")}
          </div>
          {changes.map((change) => (
            <ActivityRow key={change.index} change={change} scope={namespace} isPartial={filter.key !== undefined} />
          ))}
        </section>
      )}
      <LoadMore pages={pages} />
      {isRestoring && <RestoreDialog namespace={namespace} onClose={() => setRestoring(false)} />}
    </div>
  );
}

function Filters({ namespace, filter }: { namespace: string; filter: Filter }): ReactNode {
  const [, navigate] = useLocation();
  const timeField = (label: string, name: "from" | "to"): ReactNode => (
    <TextInput
      label={`${label} (${new Intl.DateTimeFormat().resolvedOptions().timeZone})`}
      type="datetime-local"
      defaultValue={localTime(filter[name] ?? "")}
      onChange={(event) => setQuery({ range: "custom", [name]: utcTime(event.target.value) })}
    />
  );
  return (
    <div className="filters">
      <NamespaceSelect
        label="Namespace"
        none="All namespaces"
        value={namespace === "/" ? "" : namespace}
        onChange={(path) => navigate(urls.activity(path || "/", { ...filter }))}
      />
      <NativeSelect
        label="Time range"
        data={RANGES.map(({ value, label }) => ({ value, label }))}
        value={filter.range}
        onChange={({ target: { value } }) =>
          setQuery({ range: value, from: value === "custom" ? startOf(filter) : null, to: null })
        }
      />
      <TextFilter label="Key" name="key" placeholder="Its whole name" value={filter.key && shownKey(filter.key)} />
      <TextFilter label="Author" name="author" placeholder="Name, as shown" value={filter.author} />
      {filter.range === "custom" && (
        <>
          {timeField("From", "from")}
          {timeField("Before", "to")}
        </>
      )}
    </div>
  );
}

function TextFilter({
  name,
  value = "",
  ...props
}: {
  label: string;
  name: string;
  placeholder: string;
  value?: string;
}): ReactNode {
  const field = useRef<HTMLInputElement>(null);
  const apply = useDebouncedCallback((text: string) => setQuery({ [name]: text.trim() }), TYPING_PAUSE_MS);
  // Follows the address, except while somebody types.
  useEffect(() => {
    if (field.current && field.current !== document.activeElement) field.current.value = value;
  }, [value]);
  return <TextInput {...props} ref={field} defaultValue={value} onChange={(event) => apply(event.target.value)} />;
}
