import { Button, Drawer } from "@mantine/core";
import { HistoryIcon, PencilIcon } from "@primer/octicons-react";
import { useQuery } from "@tanstack/react-query";
import type { ReactNode } from "react";
import { Link } from "wouter";

import { api, ApiError, dataOf } from "../../api/client";
import { useConfigSets, useKeysBelow, useNamespace } from "../../api/queries";
import type { EffectiveValue, KeyMeta } from "../../api/types";
import { useDryRun } from "../../api/writes";
import { useLogin, useRefusal } from "../../auth/login";
import { CodeBlock } from "../../components/CodeBlock";
import { Expiry } from "../../components/Expiry";
import { GuardedButton, RefusalNote } from "../../components/GuardedButton";
import { CodeEditor } from "../../components/LazyEditor";
import { OpenRequestsNotice, useOpenRequests } from "../../components/OpenRequests";
import { Facts, Label, NamespaceLink } from "../../components/page";
import { SchemaHint, useHints } from "../../components/SchemaHint";
import { Notice } from "../../components/states";
import { Moment, Time } from "../../components/Time";
import { KeyText, Visible } from "../../components/Visible";
import { WithheldNotice } from "../../components/WithheldNotice";
import { shownKey } from "../../keys";
import { keyTarget } from "../../paths";
import { isLarge } from "../../syntax";
import { urls } from "../../urls";
import { contentOf, fileText, isObject, textOf } from "../../values";

interface Props {
  namespace: string;
  value: EffectiveValue;
  /** The inherited value that it hides. */
  overridden?: EffectiveValue;
  onClose: () => void;
}

/** Tries an override in a dry run, since an editor of this namespace may have no role where the key is final. */
function useIsFinalAbove(namespace: string, { key, origin }: EffectiveValue, mayEdit: boolean): boolean {
  const { error } = useDryRun(
    mayEdit && origin !== namespace ? { namespace, changes: [{ key, json: "null" }] } : undefined,
  );
  const rejection: unknown = error instanceof ApiError && error.problem.rejection;
  return isObject(rejection) && "finalKey" in rejection;
}

export function KeyDrawer({ namespace, value, overridden, onClose }: Props): ReactNode {
  const { key, origin } = value;
  const { config } = useLogin();
  const refusal = useRefusal(namespace, "editor");
  const { hints } = useHints(namespace);
  const canReadOrigin = useNamespace(origin) !== undefined;
  const { data: meta } = useQuery({
    queryKey: ["values", origin, "meta", key],
    enabled: canReadOrigin,
    queryFn: async () => {
      const params = { path: { path: keyTarget(origin, key, ":meta") } };
      return (await dataOf(api.GET("/api/v1/config/{path}", { params }))) as KeyMeta;
    },
  });
  const isFinal = useIsFinalAbove(namespace, value, !refusal) || meta?.final;
  const set = useConfigSets(origin, config.mode === "kubectl").find(({ keys }) => keys.includes(key));
  const open = useOpenRequests(namespace).get(key);
  const below = useKeysBelow(namespace, key).data?.items.filter((it) => it.key === key && it.namespace !== namespace);

  return (
    <Drawer
      opened
      onClose={onClose}
      position="right"
      size={fileText(value) ? 880 : "lg"}
      title={
        <span className="wraps">
          <KeyText name={key} />
        </span>
      }
    >
      <div className="stack">
        {meta?.description && (
          <p className="prose">
            <Visible text={meta.description} />
          </p>
        )}
        <SchemaHint hint={hints.get(key)} />
        {value.deprecated && (
          <Notice tone="warning" title="Deprecated">
            <Visible text={value.deprecated} />
          </Notice>
        )}
        <OpenRequestsNotice requests={open} />
        <WithheldNotice namespace={namespace} onlyKey={key} />
        <Value value={value} label={`Value of ${shownKey(key)}`} />
        <div className="row">
          {(origin === namespace || !isFinal) && (
            <GuardedButton
              refusal={refusal}
              href={urls.edit(namespace, key)}
              className="go"
              leftSection={<PencilIcon />}
            >
              {origin === namespace ? "Edit" : "Override here"}
            </GuardedButton>
          )}
          {canReadOrigin && (
            <Button component={Link} href={urls.history(origin, key)} variant="default" leftSection={<HistoryIcon />}>
              History
            </Button>
          )}
        </div>
        <RefusalNote refusal={refusal} namespace={namespace} />
        <Facts
          facts={[
            ["Type", value.type],
            ["Set in", <NamespaceLink path={origin} />],
            ["Version", value.version],
            ["Published", <Time at={value.publishedAt} exact />],
            ["Expires", value.expiresAt && <Moment at={value.expiresAt} />],
            ["ConfigSet", set && `${set.kubernetesNamespace}/${set.name}`],
            ["Final", isFinal && `Namespaces below ${origin} cannot override it`],
            [
              "Tags",
              meta?.tags?.map((tag) => (
                <Label key={tag}>
                  <Visible text={tag} />
                </Label>
              )),
            ],
            [
              "Also set in",
              below?.length
                ? below.map((each) => (
                    <Link key={each.namespace} className="namespace" href={urls.browse(each.namespace, { key })}>
                      {each.namespace}
                    </Link>
                  ))
                : undefined,
            ],
          ]}
        />
        {overridden && (
          <>
            <h3>
              Overrides the value of <NamespaceLink path={overridden.origin} /> <Expiry at={overridden.expiresAt} />
            </h3>
            <Value value={overridden} label={`Overridden value of ${shownKey(key)}`} />
          </>
        )}
      </div>
    </Drawer>
  );
}

function Value({ value, label }: { value: EffectiveValue; label: string }): ReactNode {
  const content = contentOf(value);
  if (content.kind === "value") {
    const text = textOf(content, content.value === "") ?? "";
    const isJson = content.type === "json";
    const isFile = isLarge(text) || text.includes("\n");
    return isFile ? (
      <CodeEditor label={label} name={value.key} value={text} isJson={isJson} />
    ) : (
      <CodeBlock text={text} />
    );
  }
  return (
    <p className="panel padded muted">
      {content.kind === "masked" ? "This value is secret, so it is not shown." : textOf(content)}
    </p>
  );
}
