// What the forms of the settings have in common.
import { ActionIcon, Button } from "@mantine/core";
import { PlusIcon, TrashIcon } from "@primer/octicons-react";
import type { MouseEvent, ReactNode } from "react";

type FieldOf<Input, Type> = { [Name in keyof Input]: Input[Name] extends Type ? Name : never }[keyof Input];
type Bound<Props> = Props & { onChange: (event: { target: Props }) => void };

export interface Form<Input> {
  input: Input;
  set: (change: Partial<Input>) => void;
  /** The props that bind a control to a field. */
  text: (name: FieldOf<Input, string>) => Bound<{ value: string }>;
  check: (name: FieldOf<Input, boolean>) => Bound<{ checked: boolean }>;
}

export function formOf<Input>(input: Input, onChange: (input: Input) => void): Form<Input> {
  const set = (change: object): void => onChange({ ...input, ...change });
  return {
    input,
    set,
    text: (name) => ({ value: input[name] as string, onChange: ({ target }) => set({ [name]: target.value }) }),
    check: (name) => ({ checked: input[name] as boolean, onChange: ({ target }) => set({ [name]: target.checked }) }),
  };
}

/** A `selected` value without a label comes from a newer node. It is listed too, or the first option would pass for it. */
export function options(labels: Record<string, string>, selected?: string): { value: string; label: string }[] {
  const known = Object.entries(labels).map(([value, label]) => ({ value, label }));
  return selected === undefined || selected in labels ? known : [...known, { value: selected, label: selected }];
}

interface ListProps<Item> {
  noun: string;
  items: Item[];
  blank: Item;
  onChange: (items: Item[]) => void;
  children: (form: Form<Item>) => ReactNode;
}

export function ListEditor<Item>({ noun, items, blank, onChange, children }: ListProps<Item>): ReactNode {
  // The second click of a double click would hit the row that has moved under the pointer.
  const changeOnce = ({ detail }: MouseEvent, next: Item[]): void => {
    if (detail <= 1) onChange(next);
  };
  return (
    <>
      {items.length > 0 && (
        <div className="panel">
          {items.map((item, index) => (
            <div key={index} className="list-editor-row" role="group" aria-label={`${noun} ${index + 1}`}>
              <div className="fields grow">{children(formOf(item, (next) => onChange(items.with(index, next))))}</div>
              <ActionIcon
                variant="default"
                size={36}
                aria-label={`Remove ${noun} ${index + 1}`}
                onClick={(click) => changeOnce(click, items.toSpliced(index, 1))}
              >
                <TrashIcon />
              </ActionIcon>
            </div>
          ))}
        </div>
      )}
      <Button
        variant="default"
        mr="auto"
        leftSection={<PlusIcon />}
        onClick={(click) => changeOnce(click, [...items, blank])}
      >
        Add {noun}
      </Button>
    </>
  );
}
