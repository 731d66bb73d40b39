import { Fragment, type ReactNode } from "react";

import type { Schemas } from "../api/types";
import { count } from "../text";
import { Principal } from "./Principal";
import { KeyName } from "./Visible";

export function Joined({ by, children }: { by: string; children: ReactNode[] }): ReactNode {
  return children.map((child, index) => (
    <Fragment key={index}>
      {index > 0 && by}
      {child}
    </Fragment>
  ));
}

/** As in "1 approval from group:dba for db.*". */
export function ApproverRule({ rule }: { rule: Omit<Schemas["EffectiveRuleView"], "namespace"> }): ReactNode {
  return (
    <>
      {count(rule.count, rule.machines ? "machine approval" : "approval")} from{" "}
      <Joined by=" or ">
        {rule.subjects.map((name) => (
          <Principal key={name} name={name} />
        ))}
      </Joined>{" "}
      for{" "}
      <Joined by=", ">
        {rule.keys.map((key) => (
          <KeyName key={key} name={key} />
        ))}
      </Joined>
    </>
  );
}
