import { Button, Modal, NativeSelect, TextInput } from "@mantine/core";
import { useQuery } from "@tanstack/react-query";
import { type ReactNode, useId, useState } from "react";

import { api, dataOf } from "../../api/client";
import type { KeyChange, Schemas } from "../../api/types";
import { Notice, Pending } from "../../components/states";
import { KeyName, Visible } from "../../components/Visible";
import { storedKey } from "../../keys";
import { capitalized, count } from "../../text";
import { formatJson } from "../../values";

const FORMATS = [
  { value: "", label: "Detect from the file" },
  { value: "dotenv", label: "dotenv" },
  { value: "properties", label: "Java properties" },
  { value: "json", label: "JSON" },
  { value: "yaml", label: "YAML" },
  { value: "toml", label: "TOML" },
  { value: "ini", label: "INI" },
  { value: "consul", label: "Consul export" },
  { value: "configmap", label: "ConfigMap manifest" },
  { value: "raw", label: "The whole file as one key" },
];
const ARRAYS = [
  { value: "", label: "Keep as JSON" },
  { value: "brackets", label: "One key each: list[0]" },
  { value: "index", label: "One key each: list.0" },
];
/** Formats that usually have comments. The node reports those of JSON itself. */
const COMMENTED_FORMATS = ["dotenv", "properties", "yaml", "toml", "ini"];
const TONES: Record<string, "danger" | "warning" | undefined> = { error: "danger", warning: "warning" };
const MAX_NAMED_KEYS = 30;

interface Props {
  namespace: string;
  file: File;
  onImport: (changes: KeyChange[]) => void;
  onClose: () => void;
}

/** The node parses the file, gives each value its type, and says which option settles whatever is ambiguous. */
export function ImportDialog({ namespace, file, onImport, onClose }: Props): ReactNode {
  const [options, setOptions] = useState<Record<string, string>>({});
  const set = (name: string, value: string): void => setOptions({ ...options, [name]: value });
  const isRaw = options.format === "raw";
  const typed = isRaw ? "key" : "flatten";
  const chosen = Object.entries(options).filter(([name]) => !["format", "arrays", typed].includes(name));
  const isFlat = !isRaw && Boolean(options.flatten);
  const given = Object.fromEntries(
    Object.entries(options).filter(([name, value]) => value && (isFlat || name !== "arrays")),
  );
  const query = useQuery({
    queryKey: ["import", useId(), given],
    gcTime: 0,
    staleTime: Infinity,
    queryFn: () =>
      dataOf(
        api.POST("/api/v1/parse", {
          params: {
            query: { namespace, fileName: file.name, ...given, ...(given.key && { key: storedKey(given.key) }) },
          },
          headers: { "Content-Type": "application/octet-stream" },
          // The generated type of bytes is a string. The node needs the file's own, to detect their encoding.
          body: "",
          bodySerializer: () => file,
        }),
      ),
  });
  const changes = query.data?.changes ?? [];
  // The rest are left over from a flattened list that the file shortens, and a message names them.
  const puts = changes.filter(({ operation }) => operation !== "Delete");
  const all = query.data?.messages ?? [];
  const messages = ["error", "warning", "note"].flatMap((level) => all.filter(({ severity }) => severity === level));

  return (
    <Modal opened onClose={onClose} size="lg" title={<Visible text={`Import ${file.name}`} />}>
      <div className="stack">
        <div className="row fill">
          <NativeSelect
            label="Format"
            data={FORMATS}
            value={options.format ?? ""}
            onChange={(event) => set("format", event.target.value)}
          />
          <TextInput
            label={isRaw ? "Key" : "Flatten nested members with"}
            placeholder={isRaw ? file.name : "A separator, such as . or /"}
            value={options[typed] ?? ""}
            onChange={(event) => set(typed, event.target.value)}
          />
          {isFlat && (
            <NativeSelect
              label="Lists"
              data={ARRAYS}
              value={options.arrays ?? ""}
              onChange={(event) => set("arrays", event.target.value)}
            />
          )}
        </div>
        {chosen.length > 0 && (
          <div className="row">
            {chosen.map(([name, value]) => (
              <TextInput
                key={name}
                size="xs"
                label={`Option ${name}`}
                value={value}
                onChange={(event) => set(name, event.target.value)}
              />
            ))}
          </div>
        )}
        {!query.data && <Pending query={query} />}
        {messages.map(({ severity, line, key, text, options: offered }, index) => (
          <Notice key={index} tone={TONES[severity] ?? "info"}>
            <p>
              {line != null && `Line ${line}: `}
              {key && <KeyName name={key} />} <Visible text={text} />
            </p>
            <div className="row">
              {offered.map((option) => (
                <OptionChoice key={option.description} option={option} onChoose={(value) => set(option.name, value)} />
              ))}
            </div>
          </Notice>
        ))}
        {COMMENTED_FORMATS.includes(query.data?.format ?? "") && (
          <Notice tone="info">
            <p>Comments are not kept. To keep them, choose the format “The whole file as one key”.</p>
          </Notice>
        )}
        {puts.length > 0 && (
          <p className="row">
            {puts.slice(0, MAX_NAMED_KEYS).map(({ key }) => (
              <KeyName key={key} name={key} />
            ))}
            {puts.length > MAX_NAMED_KEYS && `and ${puts.length - MAX_NAMED_KEYS} more`}
          </p>
        )}
        <Button
          className="go"
          disabled={changes.length === 0}
          onClick={() =>
            onImport(
              changes.map(({ value, ...rest }) => (value === undefined ? rest : { ...rest, json: formatJson(value) })),
            )
          }
        >
          Add {count(puts.length, "key")}{" "}
          {puts.length < changes.length ? `and delete ${changes.length - puts.length}` : "to the edit"}
        </Button>
      </div>
    </Modal>
  );
}

function OptionChoice({
  option,
  onChoose,
}: {
  option: Schemas["ParseOptionView"];
  onChoose: (value: string) => void;
}): ReactNode {
  const [typed, setTyped] = useState("");
  return (
    <span className="row">
      {option.value == null && (
        <TextInput
          size="xs"
          aria-label={option.name}
          placeholder={option.name}
          value={typed}
          onChange={(event) => setTyped(event.target.value)}
        />
      )}
      <Button
        size="xs"
        variant="default"
        disabled={!(option.value ?? typed)}
        onClick={() => onChoose(option.value ?? typed)}
      >
        {capitalized(option.description)}
        {option.name === "document" && option.value && ` (${option.value})`}
      </Button>
    </span>
  );
}
