import { Button, Checkbox, Modal } from "@mantine/core";
import { type ReactNode, useState } from "react";
import { Link, useLocation } from "wouter";

import { useSingleMutation } from "../../api/mutation";
import { useNamespaces } from "../../api/queries";
import type { Namespace, Schemas } from "../../api/types";
import { DialogFooter } from "../../components/DialogFooter";
import { useOverlays } from "../../components/overlays";
import { ErrorAlert, Loading, Notice } from "../../components/states";
import { ancestorsOf } from "../../paths";
import { count } from "../../text";
import { urls } from "../../urls";
import { deleteNamespace, dryRunDeletion, type Shown } from "./api";

export function DeleteNamespace({ namespace }: { namespace: Namespace }): ReactNode {
  const [isOpen, setOpen] = useState(false);
  return (
    <div className="panel padded row spread">
      <p>Delete this namespace, alone or with everything in and below it. History and the audit log stay.</p>
      <Button variant="default" className="danger" onClick={() => setOpen(true)}>
        Delete namespace
      </Button>
      {isOpen && <Dialog namespace={namespace} onClose={() => setOpen(false)} />}
    </div>
  );
}

function Dialog({ namespace, onClose }: { namespace: Namespace; onClose: () => void }): ReactNode {
  const { path, managedBy } = namespace;
  const [, navigate] = useLocation();
  const { announce } = useOverlays();
  const readable = useNamespaces().data ?? [];
  const above = ancestorsOf(path).find((ancestor) => readable.some((each) => each.path === ancestor));
  const [openedAt] = useState(namespace.revision);
  const [isRecursive, setRecursive] = useState(false);
  // Not a query, so that no refresh replaces the list while someone reads it.
  const plan = useSingleMutation({ mutationFn: () => dryRunDeletion(path) });
  const remove = useSingleMutation({
    mutationFn: (shown: Shown) => deleteNamespace(path, shown),
    onSuccess: (pending) => {
      if (pending) {
        navigate(urls.request(pending.requestId), { state: pending });
      } else {
        navigate(urls.browse(above ?? "/"));
        announce(`${path} is deleted.`);
      }
    },
    onError: () => {
      if (isRecursive) plan.mutate();
    },
  });
  // Settings that have changed behind the dialog get one refusal, which says so.
  const revision = remove.isError ? namespace.revision : openedAt;
  const refused = remove.isError && "digest" in remove.variables ? remove.variables.digest : undefined;
  const isNewList = refused !== undefined && !plan.isError && refused !== plan.data?.digest;
  return (
    <Modal opened onClose={onClose} closeOnClickOutside={false} size="lg" title={`Delete ${path}?`}>
      <div className="stack">
        <p>
          Its settings and roles end. Check its <Link href={urls.browse(path, { tab: "readers" })}>readers</Link> first.
          {managedBy && " Also remove its ConfigNamespace from your manifests."}
        </p>
        <Checkbox
          label="Also delete its values and the namespaces below"
          description="Without this, only an empty namespace that no ConfigNamespace owns is deleted."
          checked={isRecursive}
          disabled={remove.isPending}
          onChange={({ target: { checked } }) => {
            setRecursive(checked);
            remove.reset();
            if (checked) plan.mutate();
          }}
        />
        {isRecursive && plan.isPending && <Loading />}
        {isRecursive && plan.data && <Summary subtree={plan.data} />}
        {isNewList ? (
          plan.data && <Notice tone="danger" title="Nothing was deleted, because this list has changed" />
        ) : (
          <ErrorAlert error={isRecursive && plan.error ? plan.error : remove.error} />
        )}
        <DialogFooter
          tone="danger"
          disabled={isRecursive && !plan.data}
          loading={remove.isPending}
          onCancel={onClose}
          onConfirm={() => remove.mutate(isRecursive && plan.data ? { digest: plan.data.digest } : { revision })}
        >
          {isRecursive ? "Delete everything" : "Delete"}
        </DialogFooter>
      </div>
    </Modal>
  );
}

const MAX_PATHS = 10;

/** The OpenAPI description leaves it open. */
type Deleted = { path: string } & Record<"keys" | "drafts" | "requests" | "webhooks", string[]>;

function Summary({ subtree }: { subtree: Schemas["SubtreeView"] }): ReactNode {
  const namespaces = subtree.namespaces as unknown as Deleted[];
  const total = (part: Exclude<keyof Deleted, "path">): number => namespaces.flatMap((each) => each[part]).length;
  const amounts = Object.entries({
    namespace: namespaces.length + subtree.hiddenNamespaces,
    key: total("keys"),
    draft: total("drafts"),
    "open request": total("requests"),
    webhook: total("webhooks"),
    "API key": subtree.apiKeys.length,
  });
  const ended = amounts.filter(([, amount]) => amount > 0).map(([noun, amount]) => count(amount, noun));
  return (
    <Notice tone="warning" title={`This ends ${new Intl.ListFormat("en").format(ended)}`}>
      <ul>
        {namespaces.slice(0, MAX_PATHS).map(({ path, keys }) => (
          <li key={path}>
            <code>{path}</code>: {count(keys.length, "key")}
          </li>
        ))}
        {namespaces.length > MAX_PATHS && <li>{count(namespaces.length - MAX_PATHS, "more namespace")}</li>}
        {subtree.hiddenNamespaces > 0 && <li>{count(subtree.hiddenNamespaces, "namespace")} that you cannot read</li>}
      </ul>
    </Notice>
  );
}
