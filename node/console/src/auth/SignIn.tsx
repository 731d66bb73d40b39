import { Button, Divider, PasswordInput, Stack } from "@mantine/core";
import { useDocumentTitle } from "@mantine/hooks";
import { type ReactNode, useState } from "react";
import { navigate } from "wouter/use-browser-location";

import { hasStatus } from "../api/client";
import { useSingleMutation } from "../api/mutation";
import type { Schemas } from "../api/types";
import { CodeBlock } from "../components/CodeBlock";
import { Avatar } from "../components/Principal";
import { ErrorAlert, Notice } from "../components/states";
import { Visible } from "../components/Visible";
import logo from "../logo.svg";
import { capitalized } from "../text";
import { BASE, PREFIX, urls } from "../urls";
import type { Provider } from "./oidc";
import { type Config, signIn, signInAsSampleUser } from "./session";

export function SignIn({ config, error }: { config: Config; error: unknown }): ReactNode {
  useDocumentTitle("Sign in · Confman");
  return (
    <main className="sign-in">
      <img src={logo} alt="" width={48} height={48} />
      <h1>Sign in to Confman</h1>
      {hasStatus(error, 401) && error instanceof Error ? (
        <Notice tone="warning" title="Your login has expired or was refused">
          <p>
            <Visible text={capitalized(error.message)} />
          </p>
          <p>Unsent edits are kept in this tab.</p>
        </Notice>
      ) : (
        <ErrorAlert error={error} />
      )}
      {config.mode === "kubectl" ? (
        <Stack className="panel padded subtle" gap="sm">
          <p>Open the link that this command printed. It has a new secret each time it starts.</p>
          <CodeBlock text="kubectl confman ui" />
        </Stack>
      ) : (
        <Choices config={config} />
      )}
    </main>
  );
}

/** Unless the address names a page, starts at the newest request that waits for the user. */
async function continueAs(user: { name: string; token: string }): Promise<void> {
  const page = await fetch(`${PREFIX}/api/v1/publish-requests?waiting-for=me`, {
    headers: { Authorization: `Bearer ${user.token}` },
  })
    .then((response) => response.json() as Promise<Partial<Schemas["PublishRequestPage"]>>)
    .catch(() => undefined);
  const waiting = page?.items?.[0];
  if (waiting && location.pathname + location.search === `${BASE}/`) navigate(BASE + urls.request(waiting.id));
  signInAsSampleUser(user);
}

function Choices({ config: { providers = [], users = [] } }: { config: Config }): ReactNode {
  const [secret, setSecret] = useState("");
  const oidc = useSingleMutation({
    mutationFn: async (provider: Provider) => (await import("./oidc")).beginLogin(provider),
  });
  const pasted = secret.trim().replace(/^(Authorization: *)?Bearer +/i, "");
  const isValid = /^[!-~]*$/.test(pasted);
  return (
    <>
      <ErrorAlert error={oidc.error} />
      <Stack className="panel padded subtle" gap="sm">
        {providers.map((provider) => (
          <Button key={provider.issuer} loading={oidc.isPending} onClick={() => oidc.mutate(provider)}>
            Sign in with {provider.name}
          </Button>
        ))}
        {users.length > 0 && (
          <p className="muted">
            The sample users review each other's changes. Switch between them in the account menu.
          </p>
        )}
        {users.map((user) => (
          <Button
            key={user.name}
            variant="default"
            leftSection={<Avatar principal={user.name} />}
            onClick={() => void continueAs(user)}
          >
            Continue as {user.name}
          </Button>
        ))}
        {providers.length + users.length > 0 && <Divider label="or" />}
        <form
          className="stack"
          onSubmit={(event) => {
            event.preventDefault();
            if (isValid) signIn({ kind: pasted.startsWith("confman_") ? "apiKey" : "token", secret: pasted });
          }}
        >
          <PasswordInput
            label="Token or API key"
            autoComplete="off"
            value={secret}
            error={!isValid && "A token has no spaces or special characters."}
            onChange={(event) => setSecret(event.target.value)}
          />
          <Button type="submit" variant="default" disabled={!pasted}>
            Sign in
          </Button>
        </form>
      </Stack>
      <p className="muted">
        Have a kubeconfig? <code>kubectl confman ui</code> opens this console as your Kubernetes user.
      </p>
    </>
  );
}
