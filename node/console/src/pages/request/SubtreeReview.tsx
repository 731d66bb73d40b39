// Takes the place of the diff on the page of a recursive deletion.
import type { ReactNode } from "react";

import type { Schemas, SubtreeNamespace } from "../../api/types";
import { Joined } from "../../components/ApproverRule";
import { Facts, NamespaceLink } from "../../components/page";
import { Principal } from "../../components/Principal";
import { RequestLink } from "../../components/RequestLink";
import { Notice } from "../../components/states";
import { Moment } from "../../components/Time";
import { KeyName, Name } from "../../components/Visible";
import { count } from "../../text";

/** Lists all of it, since an approval covers all of it. The nodes limit its size. */
export function SubtreeReview({ subtree }: { subtree: Schemas["SubtreeView"] }): ReactNode {
  const { apiKeys, hiddenNamespaces } = subtree;
  const namespaces = subtree.namespaces as unknown as SubtreeNamespace[];
  return (
    <section className="stack" aria-label="Deletion">
      <h2>Deletion of {count(namespaces.length + hiddenNamespaces, "namespace")}</h2>
      {hiddenNamespaces > 0 && (
        <Notice tone="warning" title={`This includes ${count(hiddenNamespaces, "namespace")} that you cannot read`} />
      )}
      {namespaces.map((namespace) => (
        <Contents key={namespace.path} namespace={namespace} />
      ))}
      {apiKeys.length > 0 && (
        <p className="wraps">
          It revokes {count(apiKeys.length, "API key")}:{" "}
          {listOf(apiKeys, (name) => (
            <Name text={name} />
          ))}
        </p>
      )}
      {namespaces.some(({ managedBy }) => managedBy) && (
        <p>
          Their ConfigMaps are deleted even if pods use them, except adopted ones. The ConfigNamespaces, ConfigSets and
          PublishRequests stay until you delete them.
        </p>
      )}
    </section>
  );
}

function listOf<Item>(items: Item[], show: (item: Item) => ReactNode): ReactNode {
  return (
    items.length > 0 && (
      <span>
        <Joined by=", ">{items.map(show)}</Joined>
      </span>
    )
  );
}

function Contents({ namespace }: { namespace: SubtreeNamespace }): ReactNode {
  const { path, keys, drafts, requests, roles, temporaryRoles, webhooks, managedBy } = namespace;
  const permanent = Object.entries(roles).flatMap(([role, subjects]) => subjects.map((subject) => ({ role, subject })));
  const grants: { role: string; subject: string; until?: string }[] = [...permanent, ...temporaryRoles];
  const others = [namespace.hasSchema && "its schema", namespace.hasUnfinishedRollout && "an unfinished rollout"];
  return (
    <section className="panel" aria-label={path}>
      <h3 className="panel-header">
        <NamespaceLink path={path} />
      </h3>
      <div className="padded wraps">
        <Facts
          facts={[
            ["Keys", listOf(keys, (key) => <KeyName name={key} />) || "None"],
            ["Drafts", listOf(drafts, (key) => <KeyName name={key} />)],
            ["Open requests", listOf(requests, (id) => <RequestLink id={id} />)],
            [
              "Roles",
              listOf(grants, ({ role, subject, until }) => (
                <>
                  <Principal name={subject} /> as {role}
                  {until && (
                    <>
                      {" "}
                      until <Moment at={until} />
                    </>
                  )}
                </>
              )),
            ],
            ["Webhooks", listOf(webhooks, (name) => <Name text={name} />)],
            ["Also ends", others.filter(Boolean).join(", ")],
            ["ConfigNamespace", managedBy && <Name text={`${managedBy.kubernetesNamespace}/${managedBy.name}`} />],
          ]}
        />
      </div>
    </section>
  );
}
