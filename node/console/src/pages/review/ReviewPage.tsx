// The requests that await this login's approval, with each distinct change shown once.
import { Button, Textarea } from "@mantine/core";
import { CheckIcon } from "@primer/octicons-react";
import { type ReactNode, useState } from "react";
import { Link } from "wouter";

import type { RequestFilter } from "../../api/queries";
import type { PublishRequest } from "../../api/types";
import { useLogin } from "../../auth/login";
import { NamespaceLink, NamespaceSelect, PageHeader } from "../../components/page";
import { Empty, Notice, Pending } from "../../components/states";
import { Name, Visible } from "../../components/Visible";
import { capitalized, count } from "../../text";
import { requestName, titleOf } from "../../title";
import { setQuery, urls, useQueryParameters } from "../../urls";
import { type Approvals, type Skipped, unapproved, useApprovals, useBatch } from "./batch";
import { ApproveButton, ChangeGroup } from "./ChangeGroup";
import type { Member } from "./groups";

export function ReviewPage(): ReactNode {
  const parameters = useQueryParameters();
  const filter = { namespace: parameters.get("namespace") ?? undefined, q: parameters.get("q") ?? undefined };
  const [reloads, setReloads] = useState(0);
  const [comment, setComment] = useState("");
  return (
    <div className="stack">
      <PageHeader
        title="Review together"
        actions={
          <>
            <NamespaceSelect
              label="Namespace"
              hideLabel
              none="All namespaces"
              value={filter.namespace ?? ""}
              onChange={(namespace) => setQuery({ namespace })}
            />
            <Button variant="default" onClick={() => setReloads(reloads + 1)}>
              Reload the list
            </Button>
          </>
        }
      >
        <span className="wraps">
          The requests that waited for you when this list was loaded
          {filter.q && (
            <>
              , and match <Name text={filter.q} />
            </>
          )}
        </span>
      </PageHeader>
      <Review key={JSON.stringify([filter, reloads])} filter={filter} comment={comment} onCommentChange={setComment} />
    </div>
  );
}

interface ReviewProps {
  filter: RequestFilter;
  /** Outlasts a reload of the list. */
  comment: string;
  onCommentChange: (comment: string) => void;
}

function Review({ filter, comment, onCommentChange }: ReviewProps): ReactNode {
  const { mode } = useLogin().config;
  const batch = useBatch(filter, mode);
  const approvals = useApprovals(comment, mode);
  const [selected, setSelected] = useState<ReadonlySet<string>>(new Set());
  if (!batch.data) return <Pending query={batch} />;

  const { groups, skipped } = batch.data;
  if (groups.length === 0) {
    return (
      <>
        <Empty icon={CheckIcon} title="No request can be approved here" />
        <SkippedList skipped={skipped} />
      </>
    );
  }

  const members = groups.flatMap((group) => group.members);
  const chosen = unapproved(members, approvals).filter(({ id }) => selected.has(id));
  const select = (requests: PublishRequest[], isSelected: boolean): void => {
    const ids = requests.map(({ id }) => id);
    setSelected(new Set(isSelected ? [...selected, ...ids] : [...selected].filter((id) => !ids.includes(id))));
  };
  return (
    <div className="with-sidebar">
      <div className="stack">
        {groups.map((group, index) => (
          <ChangeGroup
            key={index}
            group={group}
            number={index + 1}
            approvals={approvals}
            selected={selected}
            onSelect={select}
          />
        ))}
        <SkippedList skipped={skipped} />
      </div>
      <aside className="sidebar" aria-label="Review">
        <section className="stack side-section">
          <h2>Your review</h2>
          <p>
            {count(members.length, "request")} with {count(groups.length, "distinct change")}
          </p>
          <Textarea
            id="review-comment"
            aria-label="Comment"
            placeholder="A comment for each approval. It cannot be edited, so keep secrets out."
            rows={3}
            resize="vertical"
            value={comment}
            onChange={(event) => onCommentChange(event.target.value)}
          />
          <ApproveButton requests={chosen} approvals={approvals} ifNone="Select requests first.">
            Approve {chosen.length} selected
          </ApproveButton>
          <Results members={members} approvals={approvals} />
        </section>
      </aside>
    </div>
  );
}

function Results({ members, approvals }: { members: Member[]; approvals: Approvals }): ReactNode {
  const { outcomes, isPending } = approvals;
  const failed = unapproved(members, approvals).filter(({ id }) => outcomes.has(id));
  const tally = `${outcomes.size - failed.length} approved, ${failed.length} failed`;
  return (
    <>
      <p role="status" aria-label="Results">
        {isPending ? `${tally} so far. Leaving this page stops the rest.` : outcomes.size > 0 && tally}
      </p>
      {failed.length > 0 && (
        <Notice tone="danger" title="These approvals failed">
          <ul>
            {failed.map((request) => (
              <li key={request.id}>
                <Link href={urls.request(request.id)}>
                  <Visible text={`${requestName(request)} in ${request.namespace}`} />
                </Link>
              </li>
            ))}
          </ul>
        </Notice>
      )}
    </>
  );
}

function SkippedList({ skipped }: { skipped: Skipped[] }): ReactNode {
  if (skipped.length === 0) return null;
  return (
    <section className="panel" aria-label="Skipped">
      <h2 className="panel-header">Skipped</h2>
      <ul className="list">
        {skipped.map(({ item, why }) => (
          <li key={item.id}>
            <div className="grow wraps">
              <Link className="title" href={urls.request(item.id)} data-item>
                <Visible text={titleOf(item)} />
              </Link>{" "}
              <NamespaceLink path={item.namespace} />
              <p className="muted small">
                <Visible text={capitalized(why)} />
              </p>
            </div>
          </li>
        ))}
      </ul>
    </section>
  );
}
