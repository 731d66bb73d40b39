import { GearIcon, GitCompareIcon, LogIcon, PencilIcon, PulseIcon, RepoIcon } from "@primer/octicons-react";
import type { ReactNode } from "react";
import { Link, Redirect, useLocation } from "wouter";

import { useAncestors, useNamespaces } from "../../api/queries";
import { useRollout } from "../../api/rollouts";
import type { Namespace } from "../../api/types";
import { useRefusal, useSettingsRefusal } from "../../auth/login";
import { handToEditor, useFileDrop } from "../../components/fileDrop";
import { FreezeNotice } from "../../components/FreezeNotice";
import { GuardedButton, RefusalNote } from "../../components/GuardedButton";
import { Label, NamespaceLink, PageHeader, TabLinks } from "../../components/page";
import { Empty, Notice, Pending } from "../../components/states";
import { Visible } from "../../components/Visible";
import { WithheldNotice } from "../../components/WithheldNotice";
import { useUnsent } from "../../edits";
import { isWithin } from "../../paths";
import { urls, useQueryParameters } from "../../urls";
import { RolloutTab } from "../rollout/RolloutTab";
import { NamespaceTree } from "./NamespaceTree";
import { Policy } from "./Policy";
import { Readers } from "./Readers";
import { ValueList } from "./ValueList";

export function BrowsePage({ namespace: path }: { namespace: string }): ReactNode {
  const query = useNamespaces();
  if (!query.data) return <Pending query={query} />;
  const namespace = query.data.find((each) => each.path === path);
  const first = query.data[0];
  if (!first) return <Empty icon={RepoIcon} title="You have no role in any namespace" />;
  if (!namespace && path === "/") return <Redirect replace href={urls.browse(first.path)} />;
  return (
    <div className="with-tree">
      <NamespaceTree namespaces={query.data} current={path} />
      {namespace ? (
        <Contents key={path} namespace={namespace} />
      ) : (
        <Empty title="Namespace not found">
          It does not exist, or you have no role in it. If it was deleted, see{" "}
          <Link href={urls.audit({ namespace: path })}>its audit log</Link>.
        </Empty>
      )}
    </div>
  );
}

function FreezesBelow({ path }: { path: string }): ReactNode {
  const frozen = useNamespaces().data?.filter(
    (each) => each.path !== path && isWithin(each.path, path) && each.effective?.freeze?.namespace === each.path,
  );
  if (!frozen?.length) return null;
  return (
    <p className="row">
      <Label tone="warning">Frozen below</Label>
      {frozen.map((each) => (
        <NamespaceLink key={each.path} path={each.path} />
      ))}
    </p>
  );
}

function Contents({ namespace }: { namespace: Namespace }): ReactNode {
  const { path, settings, managedBy } = namespace;
  const tab = useQueryParameters().get("tab");
  const { edits } = useUnsent(path).unsent;
  const ancestors = useAncestors(namespace);
  const rollout = useRollout(path).data;
  const editRefusal = useRefusal(path, "editor");
  const settingsRefusal = useSettingsRefusal(path);
  const [, navigate] = useLocation();
  const isDragging = useFileDrop((file) => {
    if (editRefusal) return;
    handToEditor(path, file);
    navigate(urls.edit(path));
  });
  const rolloutTab = {
    label: "Rollout",
    href: urls.browse(path, { tab: "rollout" }),
    isCurrent: tab === "rollout",
    badge: rollout?.changes.length ? String(rollout.changes.length) : undefined,
  };
  const showsValues = tab !== "policy" && tab !== "readers" && tab !== "rollout";
  const about = [settings.displayName, settings.description].filter(Boolean).join(": ");
  const links = [
    ["Activity", urls.activity(path), PulseIcon],
    ["Audit", urls.audit({ namespace: path }), LogIcon],
    ["Compare", urls.compare({ from: path }), GitCompareIcon],
    ["Settings", urls.settings(path), GearIcon],
  ] as const;
  return (
    <div className="stack">
      <PageHeader
        title={path}
        actions={
          <>
            {links.map(([label, href, Icon]) => (
              <GuardedButton
                key={label}
                className="icon-on-phone"
                aria-label={label}
                refusal={label === "Settings" ? settingsRefusal : undefined}
                href={href}
                variant="default"
                leftSection={<Icon />}
              >
                {label}
              </GuardedButton>
            ))}
            <GuardedButton refusal={editRefusal} href={urls.edit(path)} className="go" leftSection={<PencilIcon />}>
              {edits.length > 0 ? `Edit (${edits.length} unsent)` : "Edit"}
            </GuardedButton>
          </>
        }
      >
        {about && (
          <span>
            <Visible text={about} />
          </span>
        )}
        {managedBy && <Label tone="info">Managed in Kubernetes</Label>}
      </PageHeader>
      <RefusalNote refusal={editRefusal ?? (tab === "policy" ? settingsRefusal : undefined)} namespace={path} />
      {isDragging && <Notice tone="info">{editRefusal ?? `Drop the file to import it into ${path}.`}</Notice>}
      <FreezeNotice namespace={path} />
      <FreezesBelow path={path} />
      {showsValues && <WithheldNotice namespace={path} />}
      <TabLinks
        label="Namespace"
        tabs={[
          { label: "Values", href: urls.browse(path), isCurrent: showsValues },
          { label: "Readers", href: urls.browse(path, { tab: "readers" }), isCurrent: tab === "readers" },
          ...(rollout || tab === "rollout" ? [rolloutTab] : []),
          { label: "Roles and policy", href: urls.browse(path, { tab: "policy" }), isCurrent: tab === "policy" },
        ]}
      />
      {tab === "policy" ? (
        <Policy namespace={namespace} ancestors={ancestors} />
      ) : tab === "readers" ? (
        <Readers namespace={path} />
      ) : tab === "rollout" ? (
        <RolloutTab namespace={path} />
      ) : (
        <ValueList namespace={path} parent={ancestors[0]?.path} />
      )}
    </div>
  );
}
