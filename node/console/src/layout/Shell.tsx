import { Kbd, Modal, UnstyledButton, useMantineColorScheme } from "@mantine/core";
import { useDidUpdate, useDisclosure } from "@mantine/hooks";
import { CheckIcon, TriangleDownIcon } from "@primer/octicons-react";
import { type ReactNode, useRef } from "react";
import { Link, useLocation } from "wouter";

import { useLiveUpdates } from "../api/live";
import { useLogin } from "../auth/login";
import { signInAsSampleUser, signOut } from "../auth/session";
import { Facts, Label } from "../components/page";
import { Avatar, Principal } from "../components/Principal";
import { Name, Visible } from "../components/Visible";
import logo from "../logo.svg";
import { BASE } from "../urls";
import { ReviewOff } from "./ReviewOff";
import { SECTIONS, SHORTCUTS, useShortcuts } from "./shortcuts";

export function Shell({ children }: { children: ReactNode }): ReactNode {
  const { config, me } = useLogin();
  const [path] = useLocation();
  const [isHelpOpen, help] = useDisclosure();
  const [isLoginOpen, login] = useDisclosure();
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
          <AccountMenu showHelp={help.open} showLogin={login.open} />
        </div>
      </header>
      <main id="main" className="page" ref={main} tabIndex={-1}>
        <ReviewOff />
        {children}
      </main>
      <Modal opened={isHelpOpen} onClose={help.close} title="Keyboard shortcuts">
        <Facts facts={SHORTCUTS.map(([description, keys]) => [description, <Kbd>{keys}</Kbd>])} />
      </Modal>
      <Modal opened={isLoginOpen} onClose={login.close} title="Your login">
        <Facts
          facts={[
            ["Subject", <Name text={me.principal} />],
            [
              "Groups",
              me.groups.length > 0
                ? me.groups.map((group) => <Name key={group} text={group} />)
                : me.groupsOverage
                  ? "Too many: the provider left them out"
                  : "None in this login",
            ],
            [
              "Cannot approve",
              me.notAPersonBecause && (
                <span className="prose">
                  <Visible text={me.notAPersonBecause} />
                </span>
              ),
            ],
          ]}
        />
      </Modal>
    </>
  );
}

const SCHEMES = [
  ["auto", "System"],
  ["light", "Light"],
  ["dark", "Dark"],
] as const;

/** A native popover: the library's menu would add a tenth to the first load. */
function AccountMenu({ showHelp, showLogin }: { showHelp: () => void; showLogin: () => void }): ReactNode {
  const { config, me } = useLogin();
  const { colorScheme, setColorScheme } = useMantineColorScheme();
  const closes = { type: "button", popoverTarget: "account-menu", popoverTargetAction: "hide" } as const;
  return (
    <>
      <UnstyledButton className="account-button" aria-label={`Account: ${me.principal}`} popoverTarget="account-menu">
        <Principal name={me.principal} avatar /> <TriangleDownIcon />
      </UnstyledButton>
      <div id="account-menu" className="menu" popover="auto">
        {config.users?.map((user) => (
          <button key={user.name} {...closes} onClick={() => signInAsSampleUser(user)}>
            <Avatar principal={user.name} /> Switch to {user.name}
          </button>
        ))}
        {config.users && <hr />}
        {SCHEMES.map(([scheme, label]) => (
          <button key={scheme} {...closes} aria-pressed={scheme === colorScheme} onClick={() => setColorScheme(scheme)}>
            {label} theme {scheme === colorScheme && <CheckIcon className="push" />}
          </button>
        ))}
        <hr />
        <button {...closes} onClick={showLogin}>
          Your login
        </button>
        <button {...closes} onClick={showHelp}>
          Keyboard shortcuts
        </button>
        <a href={`${BASE}/licenses.txt`} target="_blank">
          Third-party licences
        </a>
        {config.mode !== "kubectl" && (
          <button {...closes} onClick={signOut}>
            Sign out
          </button>
        )}
      </div>
    </>
  );
}
