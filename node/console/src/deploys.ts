// Deploys: edits of a ConfigMap, which the operator publishes as direct writes.

export interface Deploy {
  configMap: string;
  /** As the ConfigMap's writer was reported. Nothing proves the name. */
  user?: string;
}

/** Undefined if `author` is not that of a deploy. */
export function deployOf(author: string | undefined): Deploy | undefined {
  const [, configMap, user] = /^user:system:confman-deploy:([^:]+)(?::reported:(.+))?$/s.exec(author ?? "") ?? [];
  return configMap ? { configMap, user } : undefined;
}

export function deployTitle({ configMap }: Deploy): string {
  return `Deploy of ConfigMap ${configMap}`;
}
