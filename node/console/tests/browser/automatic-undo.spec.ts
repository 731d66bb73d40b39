import { expect } from "@playwright/test";

import { OPERATOR } from "../../src/text";
import { region, test, visit } from "../support/fixtures";

test("an automatic undo names the operator, gives its cause once, and stays on the Now page", async ({
  node,
  open,
}) => {
  await node.createNamespace("/shop");
  const { id, namespace } = await node.publish("/shop", { limit: 5 });
  // A development node has no operator, so its part is added to the answers.
  const [at, cause] = [new Date().toISOString(), "a pod crashed; see `kubectl logs web-1`"];
  const steps = [{ at, by: OPERATOR, namespace, message: `withheld typo: ${cause}` }];
  const request = {
    ...(await node.call<object>("bob", "GET", `/publish-requests/${id}`)),
    object: { kubernetesNamespace: "shop", name: "typo" },
    undone: { at, by: OPERATOR, comment: cause },
    delivery: { state: "Ended", message: "undone", steps },
    actions: [],
  };
  const undone = [{ kind: "failure", namespace, request: id, keys: ["limit"], since: at, message: cause }];
  const page = await open("bob", "/cluster");
  await page.route(new RegExp(`/publish-requests/${id}(\\?|$)`), (route) => route.fulfill({ json: request }));
  await page.route(/\/api\/v1\/now(\?|$)/, (route) => route.fulfill({ json: { items: [], undone } }));

  await visit(page, `/requests/${id}`);
  await expect(region(page, "Timeline")).toContainText("the operator undid this");
  await expect(page.getByText("a pod crashed")).toHaveCount(1);
  await expect(page.getByRole("main")).not.toContainText(/`|courier/);

  await visit(page, "/");
  await expect(page.getByRole("article", { name: "Undone in /shop" })).toContainText("typo");
  await expect(region(page, "Going on")).not.toContainText("No rollouts, failures");
});
