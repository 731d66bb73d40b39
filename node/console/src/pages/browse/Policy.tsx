import type { ReactNode } from "react";
import { Link } from "wouter";

import { useSchemas } from "../../api/schemas";
import type { Namespace, Schemas } from "../../api/types";
import { useLogin, useSettingsRefusal } from "../../auth/login";
import { ApproverRule } from "../../components/ApproverRule";
import { CodeBlock } from "../../components/CodeBlock";
import { Warnings } from "../../components/consequences";
import { Expiry } from "../../components/Expiry";
import { GovernanceRequests } from "../../components/OpenRequests";
import { DataTable, Facts, NamespaceLink } from "../../components/page";
import { Principal } from "../../components/Principal";
import { Pending } from "../../components/states";
import { Name, Visible } from "../../components/Visible";
import { isAhead } from "../../terms";
import { count } from "../../text";
import { urls } from "../../urls";

const WARNING_MODES: Record<string, string> = {
  unset: "Refuse what breaks readers",
  warn: "Shown to reviewers",
  deny: "Refuse the request",
};

export function Policy({ namespace, ancestors }: { namespace: Namespace; ancestors: Namespace[] }): ReactNode {
  const { me } = useLogin();
  const { path, settings, managedBy, effective } = namespace;
  const { owner, inherit, inheritRoles, historyRetention: retention } = settings.governance;
  const workflow = effective?.workflow;
  const protectInherited = effective?.protectInherited;
  const rules = effective?.approverRules ?? [];
  const exception = rules.length > 0 ? ", except for keys with an approver rule" : "";
  const needsNoApproval = workflow?.minApprovers === 0;
  const automatic = needsNoApproval ? "At once, unless an approval is needed" : "With the last approval";
  const source = settings.governance.workflow?.pullRequests;
  const lineage = [namespace, ...ancestors];
  const schemas = useSchemas(lineage);
  const lastWithRoles = lineage.findIndex((each) => each.settings.governance.inheritRoles === false);
  const grants = lineage.slice(0, lastWithRoles < 0 ? undefined : lastWithRoles + 1).flatMap((each) => {
    const { roles, temporaryRoles = [] } = each.settings.governance;
    const permanent = (["admin", "publisher", "editor", "secretReader", "viewer"] as const).flatMap((role) =>
      (roles?.[role] ?? []).map((subject) => ({ subject, role, until: undefined })),
    );
    const temporary = temporaryRoles.filter(({ until }) => isAhead(until));
    return [...permanent, ...temporary].map((grant) => ({ ...grant, from: each.path }));
  });
  const unreadable = (effective?.inheritsFrom.length ?? 0) - ancestors.length;
  const inheritedParts = inheritRoles === false ? "Values and schemas" : "Values, roles and schemas";
  const channels = [workflow?.channels?.kubernetes && "Kubernetes", workflow?.channels?.http && "HTTP"];

  return (
    <>
      <GovernanceRequests namespace={path} />
      <Warnings warnings={effective?.warnings} />
      <section className="panel">
        <div className="panel-header spread">
          <h2>Policy in force</h2>
          <SettingsLink path={path} tab="workflow" label="Change the workflow" />
        </div>
        <div className="padded">
          <Facts
            facts={[
              [
                "Approvals",
                workflow &&
                  (needsNoApproval
                    ? `None for a request from a publisher or admin${exception}`
                    : `${count(workflow.minApprovers ?? 1, "approval")} for each request`),
              ],
              [
                "Direct writes",
                workflow && (workflow.requireApproval ? "Not allowed" : `Allowed for reviewers${exception}`),
              ],
              ["Publishing", workflow && (workflow.publish === "manual" ? "By a reviewer" : automatic)],
              [
                "Rollback",
                workflow && (workflow.rollback === "instant" ? `Instant for reviewers${exception}` : "Reviewed"),
              ],
              ["Default undo window", workflow?.defaultUndoWindow],
              ["Longest undo window", workflow?.maxUndoWindow],
              ["Automatic undo", workflow?.autoUndo && "On by default"],
              ["Keys per request", workflow?.maxKeysPerRequest],
              ["Warnings", workflow && WARNING_MODES[workflow.warnings ?? "unset"]],
              ["Requests through", channels.filter(Boolean).join(" and ")],
              ["Inheritance", path !== "/" && (inherit === false ? "Off" : inheritedParts)],
              [
                "Inherited values",
                protectInherited != null &&
                  (protectInherited
                    ? "Protected: its approvals and freezes apply"
                    : "Not protected: changes above bypass its approvals and freezes"),
              ],
              [
                "Retention",
                retention &&
                  `${count(retention.versions, "version")}, ${count(retention.days, "day")}${retention.allCopies ? ", all copies" : ""}`,
              ],
              ["Owner", owner && <Visible text={owner} />],
              ["Managed by", managedBy && `ConfigNamespace ${managedBy.kubernetesNamespace}/${managedBy.name}`],
              ["Your role", me.roles.find((each) => each.namespace === path)?.role],
            ]}
          />
        </div>
      </section>
      {rules.length > 0 && (
        <section className="panel" aria-label="Approver rules">
          <h2 className="panel-header">Approver rules</h2>
          <ul className="list">
            {rules.map((rule, index) => (
              <li key={index}>
                <p className="grow wraps">
                  <ApproverRule rule={rule} />, required by <NamespaceLink path={rule.namespace} />
                </p>
              </li>
            ))}
          </ul>
        </section>
      )}
      {source && <PullRequestSource source={source} />}
      <div className="row spread">
        <h2>Roles</h2>
        <SettingsLink path={path} tab="roles" label="Change roles" />
      </div>
      {grants.length > 0 && (
        <DataTable label="Roles" head={["Subject", "Role", "Granted in"]}>
          {grants.map(({ subject, role, until, from }) => (
            <tr key={`${from} ${role} ${subject} ${until}`}>
              <td>
                <Principal name={subject} avatar />
              </td>
              <td>
                {role} <Expiry at={until} />
              </td>
              <td>
                <NamespaceLink path={from} />
              </td>
            </tr>
          ))}
        </DataTable>
      )}
      <p className="muted">
        Admins of <code>/</code> have every role.{" "}
        {unreadable > 0 &&
          `${lastWithRoles < 0 ? "Roles and schemas" : "Schemas"} also come from ${count(unreadable, "namespace")} that you cannot read.`}
      </p>
      {!schemas.data && <Pending query={schemas} />}
      {schemas.data?.map(({ namespace: from, text }) => (
        <section key={from} className="stack">
          <div className="row spread">
            <h2>
              Schema of <NamespaceLink path={from} />
            </h2>
            <SettingsLink path={from} tab="schema" label="Change the schema" />
          </div>
          {text === undefined ? (
            <p className="muted">It is stored where you cannot read it.</p>
          ) : (
            <CodeBlock text={text} />
          )}
        </section>
      ))}
    </>
  );
}

function SettingsLink({ path, tab, label }: { path: string; tab: string; label: string }): ReactNode {
  if (useSettingsRefusal(path)) return <span className="muted small">Only admins can change this</span>;
  return <Link href={urls.settings(path, tab)}>{label}</Link>;
}

function PullRequestSource({ source }: { source: Schemas["PullRequestSource"] }): ReactNode {
  const minimum = source.minNativeApprovals ?? 0;
  return (
    <section className="panel" aria-label="Approval in pull requests">
      <h2 className="panel-header">Approval in pull requests</h2>
      <div className="padded">
        <Facts
          facts={[
            ["Forge", <Visible text={source.forge} />],
            ["Repository", <Visible text={`${source.repository} (ID ${source.repositoryId})`} />],
            ["Branch", <Name text={source.branch} />],
            ["Files", source.files.map((file) => <Name key={file} text={file} />)],
            ["ConfigSet", source.configSet && <Visible text={source.configSet} />],
            ["Helm values at", source.valuesPath && <Name text={source.valuesPath} />],
            [
              "In Confman",
              minimum > 0
                ? `At least ${count(minimum, "approval")}`
                : "No approval needed if the pull requests have enough",
            ],
          ]}
        />
      </div>
    </section>
  );
}
