import { Button } from "@mantine/core";
import { GitCompareIcon, LogIcon, PencilIcon, RepoIcon } from "@primer/octicons-react";
import type { ReactNode } from "react";
import { Link, Redirect } from "wouter";

import { useAncestors, useNamespaces } from "../../api/queries";
import type { Namespace } from "../../api/types";
import { FreezeNotice } from "../../components/FreezeNotice";
import { Label, PageHeader, TabLinks } from "../../components/page";
import { Empty, Pending } from "../../components/states";
import { Visible } from "../../components/Visible";
import { useUnsent } from "../../edits";
import { urls, useQueryParameters } from "../../urls";
import { NamespaceTree } from "./NamespaceTree";
import { Policy } from "./Policy";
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
      <NamespaceTree paths={query.data.map((each) => each.path)} current={path} />
      {namespace ? (
        <Contents key={path} namespace={namespace} />
      ) : (
        <Empty title="Namespace not found">It does not exist, or you have no role in it.</Empty>
      )}
    </div>
  );
}

function Contents({ namespace }: { namespace: Namespace }): ReactNode {
  const { path, settings, managedBy } = namespace;
  const tab = useQueryParameters().get("tab");
  const [{ edits }] = useUnsent(path);
  const ancestors = useAncestors(namespace);
  const about = [settings.displayName, settings.description].filter(Boolean).join(": ");
  return (
    <div className="stack">
      <PageHeader
        title={path}
        actions={
          <>
            <Button component={Link} href={urls.audit({ namespace: path })} variant="default" leftSection={<LogIcon />}>
              Audit
            </Button>
            <Button
              component={Link}
              href={urls.compare({ from: path })}
              variant="default"
              leftSection={<GitCompareIcon />}
            >
              Compare
            </Button>
            <Button component={Link} href={urls.edit(path)} className="go" leftSection={<PencilIcon />}>
              {edits.length > 0 ? `Edit (${edits.length} unsent)` : "Edit"}
            </Button>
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
      <FreezeNotice namespace={path} />
      <TabLinks
        label="Namespace"
        tabs={[
          { label: "Values", href: urls.browse(path), isCurrent: tab !== "policy" },
          { label: "Roles and policy", href: urls.browse(path, { tab: "policy" }), isCurrent: tab === "policy" },
        ]}
      />
      {tab === "policy" ? (
        <Policy namespace={namespace} ancestors={ancestors} />
      ) : (
        <ValueList namespace={path} parent={ancestors[0]?.path} />
      )}
    </div>
  );
}
