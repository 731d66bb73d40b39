import { Kbd, Menu, Modal, UnstyledButton, useMantineColorScheme } from "@mantine/core";
import { useDidUpdate, useDisclosure } from "@mantine/hooks";
import { CheckIcon, TriangleDownIcon } from "@primer/octicons-react";
import { type ReactNode, useRef } from "react";
import { Link, useLocation } from "wouter";

import { useLiveUpdates } from "../api/live";
import { useLogin } from "../auth/login";
import { signInAsSampleUser, signOut } from "../auth/session";
import { Facts, Label } from "../components/page";
import { Avatar, Principal } from "../components/Principal";
import logo from "../logo.svg";
import { BASE } from "../urls";
import { SECTIONS, SHORTCUTS, useShortcuts } from "./shortcuts";

export function Shell({ children }: { children: ReactNode }): ReactNode {
  const { config, me } = useLogin();
  const [path] = useLocation();
  const [isHelpOpen, help] = useDisclosure();
  const isLive = useLiveUpdates(me);
  const main = useRef<HTMLElement>(null);
  useShortcuts(help.open);
  useDidUpdate(() => {
    scrollTo(0, 0);
    main.current?.focus({ preventScroll: true });
  }, [path]);

  return (
    <>
      <header className="top">
        <a className="skip" href="#main">
          Skip to content
        </a>
        <Link className="brand" href="/">
          <img src={logo} alt="" width={28} height={28} /> Confman
        </Link>
        <nav className="tabs" aria-label="Main">
          {SECTIONS.map(({ label, href, paths }) => (
            <Link key={href} href={href} aria-current={paths.test(path) ? "page" : undefined}>
              {label}
            </Link>
          ))}
        </nav>
        <div className="row push account">
          <span role="status">{!isLive && <Label tone="warning">Reconnecting…</Label>}</span>
          {config.mode === "dev" && <Label>Development</Label>}
          {config.context && (
            <Label>
              <bdi title={config.context}>{config.context}</bdi>
            </Label>
          )}
          <AccountMenu showHelp={help.open} />
        </div>
      </header>
      <main id="main" className="page" ref={main} tabIndex={-1}>
        {children}
      </main>
      <Modal opened={isHelpOpen} onClose={help.close} title="Keyboard shortcuts">
        <Facts facts={SHORTCUTS.map(([description, keys]) => [description, <Kbd>{keys}</Kbd>])} />
      </Modal>
    </>
  );
}

const SCHEMES = [
  ["auto", "System"],
  ["light", "Light"],
  ["dark", "Dark"],
] as const;

function AccountMenu({ showHelp }: { showHelp: () => void }): ReactNode {
  const { config, me } = useLogin();
  const { colorScheme, setColorScheme } = useMantineColorScheme();
  return (
    <Menu position="bottom-end" width={220} shadow="md">
      <Menu.Target>
        <UnstyledButton className="account-button" aria-label={`Account: ${me.principal}`}>
          <Principal name={me.principal} avatar /> <TriangleDownIcon />
        </UnstyledButton>
      </Menu.Target>
      <Menu.Dropdown>
        {config.users?.map((user) => (
          <Menu.Item
            key={user.name}
            leftSection={<Avatar principal={user.name} />}
            onClick={() => signInAsSampleUser(user)}
          >
            Switch to {user.name}
          </Menu.Item>
        ))}
        {config.users && <Menu.Divider />}
        {SCHEMES.map(([scheme, label]) => (
          <Menu.Item
            key={scheme}
            rightSection={scheme === colorScheme && <CheckIcon aria-label="selected" />}
            onClick={() => setColorScheme(scheme)}
          >
            {label} theme
          </Menu.Item>
        ))}
        <Menu.Divider />
        <Menu.Item onClick={showHelp}>Keyboard shortcuts</Menu.Item>
        <Menu.Item component="a" href={`${BASE}/licenses.txt`} target="_blank">
          Third-party licences
        </Menu.Item>
        {config.mode !== "kubectl" && <Menu.Item onClick={signOut}>Sign out</Menu.Item>}
      </Menu.Dropdown>
    </Menu>
  );
}
