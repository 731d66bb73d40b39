import { Button } from "@mantine/core";
import { type ReactNode, useState } from "react";

import type { EffectiveValue } from "../../api/types";
import { SearchInput } from "../../components/page";
import { SchemaHint } from "../../components/SchemaHint";
import { ShowMore } from "../../components/ShowMore";
import { ValueSummary } from "../../components/ValueSummary";
import { KeyText } from "../../components/Visible";
import { keyMatches, shownKey } from "../../keys";
import { includesIgnoringCase } from "../../text";
import type { Hint } from "./hints";

const FIRST_KEYS = 20;

interface Props {
  namespace: string;
  live: Map<string, EffectiveValue>;
  hints: Map<string, Hint>;
  edited: Set<string>;
  onPick: (key: string) => void;
}

/** The keys that are not being edited yet: those with a value, then those that only a schema names. */
export function KeyPicker({ namespace, live, hints, edited, onPick }: Props): ReactNode {
  const [search, setSearch] = useState("");
  const [shown, setShown] = useState(FIRST_KEYS);
  const keys = [...new Set([...live.keys(), ...hints.keys()])].filter((key) => !edited.has(key));
  if (keys.length === 0) return null;
  const matches = (key: string): boolean =>
    keyMatches(key, search) || includesIgnoringCase(hints.get(key)?.description ?? "", search);
  const matching = search ? keys.filter(matches) : keys;
  return (
    <section className="panel" aria-label="Keys to edit">
      <div className="panel-header row spread">
        <h2>{edited.size > 0 ? "Other keys" : "Choose a key"}</h2>
        <SearchInput label="Find a key" value={search} onChange={setSearch} />
      </div>
      <ul className="list key-picker">
        {matching.slice(0, shown).map((key) => {
          const value = live.get(key);
          const action = !value ? "Set" : value.origin === namespace ? "Edit" : "Override";
          return (
            <li key={key}>
              <div className="grow">
                <div className="row one-line">
                  <span className="key">
                    <KeyText name={key} />
                  </span>
                  <span className={value ? "mono clip grow" : "small nowrap"}>
                    {value ? <ValueSummary value={value} /> : "Not set"}
                  </span>
                </div>
                <SchemaHint hint={hints.get(key)} />
              </div>
              <Button
                size="xs"
                variant="default"
                aria-label={`${action} ${shownKey(key)}`}
                data-item
                onClick={() => {
                  onPick(key);
                  setSearch("");
                }}
              >
                {action}
              </Button>
            </li>
          );
        })}
      </ul>
      {matching.length === 0 && <p className="padded muted">No key or description matches.</p>}
      <ShowMore shown={shown} total={matching.length} noun="key" step={100} onChange={setShown} />
    </section>
  );
}
