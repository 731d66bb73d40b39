import { Checkbox, NativeSelect } from "@mantine/core";
import { type ReactNode, useState } from "react";
import { useLocation } from "wouter";

import { requestErasure, useErasurePlan } from "../../api/erasures";
import { useSingleMutation } from "../../api/mutation";
import { queryClient, useNamespace, useNamespaces } from "../../api/queries";
import type { ErasureTarget } from "../../api/types";
import { useGovernsAlone, useIsAdmin } from "../../auth/login";
import { DialogFooter } from "../../components/DialogFooter";
import { ErrorAlert, Notice, Pending } from "../../components/states";
import { Name } from "../../components/Visible";
import { widerScope } from "../../erasure";
import { shownKey } from "../../keys";
import { urls } from "../../urls";
import { Plan } from "./Plan";

interface Props {
  namespace: string;
  target: ErasureTarget;
  keys?: string[];
  onClose: () => void;
}

/** Shows what an erasure would remove, and opens its request. */
export function EraseForm({ namespace, target, keys = [], onClose }: Props): ReactNode {
  const [, navigate] = useLocation();
  const governsAlone = useGovernsAlone();
  const [key, setKey] = useState("");
  const [wantsWider, setWantsWider] = useState(false);
  const targets = [target.kind === "values" && key ? { ...target, key } : target];
  const own = useErasurePlan({ namespace, targets });
  const staying = own.data?.copies?.flatMap((copy) => (copy.kept ? copy.namespace : [])) ?? [];
  const wider = widerScope(namespace, staying, useNamespaces().data ?? []);
  const mayWiden = useIsAdmin(useNamespace(wider ?? namespace));
  const erasure = { namespace: wider && mayWiden && wantsWider ? wider : namespace, targets };
  const plan = useErasurePlan(erasure);
  const hasWork = plan.data?.truncated === true || plan.data?.copies?.some(({ kept }) => !kept) === true;
  const submit = useSingleMutation({
    mutationFn: () => requestErasure(erasure),
    onSuccess: ({ requestId }) => {
      void queryClient.invalidateQueries({ queryKey: ["workflow"] });
      onClose();
      if (requestId) navigate(urls.request(requestId));
    },
  });
  return (
    <div className="stack">
      <p>
        This removes every copy in <Name text={erasure.namespace} /> and below it,{" "}
        {governsAlone ? "at once and without review" : "once the admins that its request names have approved"}. It
        cannot be undone. Who changed what, and when, stays.
      </p>
      {keys.length > 1 && (
        <NativeSelect
          label="Key"
          data={[{ value: "", label: "All keys" }, ...keys.map((value) => ({ value, label: shownKey(value) }))]}
          value={key}
          onChange={(event) => setKey(event.target.value)}
        />
      )}
      {wider && (
        <Notice tone="info" title={`Some copies are outside the reach of ${namespace}`}>
          {mayWiden ? (
            <Checkbox
              label={`Erase within ${wider} instead`}
              checked={wantsWider}
              onChange={(event) => setWantsWider(event.target.checked)}
            />
          ) : (
            <p>
              Ask an admin of <Name text={wider} /> to erase them all.
            </p>
          )}
        </Notice>
      )}
      {plan.data && !plan.error ? <Plan plan={plan.data} /> : <Pending query={plan} />}
      <ErrorAlert error={submit.error} />
      <DialogFooter
        tone="danger"
        disabled={!hasWork || plan.isError}
        loading={submit.isPending}
        onCancel={onClose}
        onConfirm={() => submit.mutate()}
      >
        {governsAlone ? "Erase now" : "Request erasure"}
      </DialogFooter>
    </div>
  );
}
