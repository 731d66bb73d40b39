import type { ReactNode } from "react";
import { Link } from "wouter";

import { useSchemas } from "../../api/schemas";
import type { Namespace } from "../../api/types";
import { useLogin } from "../../auth/login";
import { CodeBlock } from "../../components/CodeBlock";
import { DataTable, Facts, NamespaceLink } from "../../components/page";
import { Principal } from "../../components/Principal";
import { Pending } from "../../components/states";
import { Visible } from "../../components/Visible";
import { count } from "../../text";
import { urls } from "../../urls";

export function Policy({ namespace, ancestors }: { namespace: Namespace; ancestors: Namespace[] }): ReactNode {
  const { me } = useLogin();
  const { path, settings, managedBy, effective, governanceRequest } = namespace;
  const { owner, inherit, historyRetention: retention } = settings.governance;
  const workflow = effective?.workflow;
  const protectInherited = effective?.protectInherited;
  const lineage = [namespace, ...ancestors];
  const schemas = useSchemas(lineage);
  const grants = lineage.flatMap((each) =>
    (["admin", "publisher", "editor", "viewer"] as const).flatMap((role) =>
      (each.settings.governance.roles?.[role] ?? []).map((subject) => ({ subject, role, from: each.path })),
    ),
  );
  const unreadable = (effective?.inheritsFrom.length ?? 0) - ancestors.length;
  const channels = [workflow?.channels?.kubernetes && "Kubernetes", workflow?.channels?.http && "HTTP"];

  return (
    <>
      <section className="panel">
        <h2 className="panel-header">Policy in force</h2>
        <div className="padded">
          <Facts
            facts={[
              ["Approvals", workflow && `${count(workflow.minApprovers ?? 1, "approval")} for each request`],
              ["Direct writes", workflow && (workflow.requireApproval ? "Not allowed" : "Allowed for publishers")],
              ["Publishing", workflow && (workflow.publish === "manual" ? "By a publisher" : "With the last approval")],
              ["Rollback", workflow && (workflow.rollback === "instant" ? "Instant for publishers" : "Reviewed")],
              ["Default undo window", workflow?.defaultUndoWindow],
              ["Longest undo window", workflow?.maxUndoWindow],
              ["Keys per request", workflow?.maxKeysPerRequest],
              ["Warnings", workflow && (workflow.warnings === "deny" ? "Refuse the request" : "Shown to reviewers")],
              ["Channels", channels.filter(Boolean).join(" and ")],
              ["Inheritance", path !== "/" && (inherit === false ? "Off" : "Values, roles and schemas")],
              [
                "Inherited values",
                protectInherited != null &&
                  (protectInherited
                    ? "Protected: its approvals and freezes apply"
                    : "Not protected: changes above bypass its approvals and freezes"),
              ],
              ["Retention", retention && `${count(retention.versions, "version")}, ${count(retention.days, "day")}`],
              ["Owner", owner && <Visible text={owner} />],
              ["Managed by", managedBy && `ConfigNamespace ${managedBy.kubernetesNamespace}/${managedBy.name}`],
              ["Your role", me.roles.find((each) => each.namespace === path)?.role],
              [
                "Proposed change",
                governanceRequest && <Link href={urls.request(governanceRequest)}>{governanceRequest}</Link>,
              ],
            ]}
          />
        </div>
      </section>
      <h2>Roles</h2>
      {grants.length > 0 && (
        <DataTable label="Roles" head={["Subject", "Role", "Granted in"]}>
          {grants.map(({ subject, role, from }) => (
            <tr key={`${from} ${role} ${subject}`}>
              <td>
                <Principal name={subject} avatar />
              </td>
              <td>{role}</td>
              <td>
                <NamespaceLink path={from} />
              </td>
            </tr>
          ))}
        </DataTable>
      )}
      <p className="muted">
        Admins of <code>/</code> have every role.{" "}
        {unreadable > 0 && `Roles and schemas also come from ${count(unreadable, "namespace")} that you cannot read.`}
      </p>
      {!schemas.data && <Pending query={schemas} />}
      {schemas.data?.map(({ namespace: from, schema }) => (
        <section key={from} className="stack">
          <h2>
            Schema of <NamespaceLink path={from} />
          </h2>
          {schema === undefined ? (
            <p className="muted">It is stored where you cannot read it.</p>
          ) : (
            <CodeBlock text={JSON.stringify(schema, null, 2)} />
          )}
        </section>
      ))}
    </>
  );
}
