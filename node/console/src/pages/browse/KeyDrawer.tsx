import { Button, Drawer } from "@mantine/core";
import { HistoryIcon, PencilIcon } from "@primer/octicons-react";
import { useQuery } from "@tanstack/react-query";
import type { ReactNode } from "react";
import { Link } from "wouter";

import { api, dataOf } from "../../api/client";
import { useConfigSets, useKeysBelow, useNamespace } from "../../api/queries";
import type { EffectiveValue, KeyMeta } from "../../api/types";
import { useLogin } from "../../auth/login";
import { CodeBlock } from "../../components/CodeBlock";
import { Expiry } from "../../components/Expiry";
import { HeldNotice } from "../../components/HeldNotice";
import { OpenRequestsNotice, useOpenRequests } from "../../components/OpenRequests";
import { Facts, Label, NamespaceLink } from "../../components/page";
import { Notice } from "../../components/states";
import { Moment, Time } from "../../components/Time";
import { Visible } from "../../components/Visible";
import { keyTarget } from "../../paths";
import { urls } from "../../urls";
import { contentOf, textOf } from "../../values";

interface Props {
  namespace: string;
  value: EffectiveValue;
  /** The inherited value that it hides. */
  overridden?: EffectiveValue;
  onClose: () => void;
}

export function KeyDrawer({ namespace, value, overridden, onClose }: Props): ReactNode {
  const { key, origin } = value;
  const { config } = useLogin();
  const canReadOrigin = useNamespace(origin) !== undefined;
  const { data: meta } = useQuery({
    queryKey: ["values", origin, "meta", key],
    enabled: canReadOrigin,
    queryFn: async () => {
      const params = { path: { path: keyTarget(origin, key, ":meta") } };
      return (await dataOf(api.GET("/api/v1/config/{path}", { params }))) as KeyMeta;
    },
  });
  const set = useConfigSets(origin, config.mode === "kubectl").find(({ keys }) => keys.includes(key));
  const open = useOpenRequests(namespace).get(key);
  const below = useKeysBelow(namespace, key).data?.items.filter((it) => it.key === key && it.namespace !== namespace);

  return (
    <Drawer opened onClose={onClose} position="right" size="lg" title={<Visible text={key} />}>
      <div className="stack">
        {meta?.description && (
          <p className="prose">
            <Visible text={meta.description} />
          </p>
        )}
        {value.deprecated && (
          <Notice tone="warning" title="Deprecated">
            <Visible text={value.deprecated} />
          </Notice>
        )}
        <OpenRequestsNotice requests={open} />
        <HeldNotice namespace={namespace} onlyKey={key} />
        <Value value={value} />
        <div className="row">
          <Button component={Link} href={urls.edit(namespace, key)} className="go" leftSection={<PencilIcon />}>
            {origin === namespace ? "Edit" : "Override here"}
          </Button>
          {canReadOrigin && (
            <Button component={Link} href={urls.history(origin, key)} variant="default" leftSection={<HistoryIcon />}>
              History
            </Button>
          )}
        </div>
        <Facts
          facts={[
            ["Type", value.type],
            ["Set in", <NamespaceLink path={origin} />],
            ["Version", value.version],
            ["Published", <Time at={value.publishedAt} exact />],
            ["Expires", value.expiresAt && <Moment at={value.expiresAt} />],
            ["ConfigSet", set && `${set.kubernetesNamespace}/${set.name}`],
            ["Final", meta?.final && "Namespaces below cannot override it"],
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
            <Value value={overridden} />
          </>
        )}
      </div>
    </Drawer>
  );
}

function Value({ value }: { value: EffectiveValue }): ReactNode {
  const content = contentOf(value);
  if (content.kind === "value") return <CodeBlock text={textOf(content, content.value === "") ?? ""} />;
  return (
    <p className="panel padded muted">
      {content.kind === "masked" ? "This value is secret, so it is not shown." : textOf(content)}
    </p>
  );
}
