import { expect, test } from "@playwright/test";

import type { Comment, PublishRequest } from "../../src/api/types";
import { whySkipped } from "../../src/pages/review/batch";
import { type Group, groupByChange, hasDifferentContext, notesOfGroup } from "../../src/pages/review/groups";

function diff(entry: object = {}, flags: object = {}): object {
  const entries = [{ op: "replace", path: "/timeout", before: 5, value: 8, ...entry }];
  return { diff: { entries, masked: false, truncated: false, ...flags } };
}

/** Changes `timeout` from 5 to 8, and awaits the caller. */
function request(namespace: string, fields: object = {}, review: object = {}): PublishRequest {
  const ownApproval = { given: false, wouldCount: true, missingAfter: 0 };
  return {
    id: `pr${namespace}`,
    digest: `sha256:${namespace}`,
    namespace,
    state: "PendingReview",
    operation: "Put",
    requestedBy: "user:ada",
    contributors: ["user:ada"],
    steps: [],
    changes: [{ key: "timeout", operation: "Put", type: "number", value: 8, baseVersion: namespace.length }],
    review: { ownApproval, ...diff(), ...review },
    ...fields,
  } as unknown as PublishRequest;
}

function grouped(...requests: PublishRequest[]): Group[] {
  return groupByChange(requests.map((each) => ({ request: each, comments: [] })));
}

function namespacesOf(groups: Group[]): string[][] {
  return groups.map(({ members }) => members.map((member) => member.request.namespace));
}

test("the same change is one group, whatever its namespace, version, reason and form", () => {
  const impact = (path: string): object => ({ impact: { namespaces: [path], hidden: 0 } });
  const singleKey = { key: "timeout", type: "number", value: 8, changes: undefined };
  const groups = grouped(
    request("/cart", { reason: "Slow" }, impact("/cart/prod")),
    request("/other"),
    request("/", {}, impact("/prod")),
    request("/search", singleKey, { ...impact("/search/prod"), ...diff({ path: "" }) }),
  );
  expect(namespacesOf(groups)).toEqual([["/cart", "/", "/search"], ["/other"]]);
  expect(groups.map(hasDifferentContext)).toEqual([false, false]);
});

test("a difference in the change keeps a request apart, and is named", () => {
  const inherited = {
    key: "timeout",
    namespace: "/b",
    before: { namespace: "/", value: 5 },
    after: { namespace: "/b" },
  };
  const cases: [aspect: string, fields: object, review: object][] = [
    ["old values", {}, diff({ before: 6 })],
    ["old values", {}, diff({ before: "5" })],
    ["old values", {}, diff({ op: "add", before: undefined })],
    ["old values", {}, { effective: [inherited] }],
    ["new values", {}, diff({ value: 80 })],
    ["new values", { changes: [{ key: "timeout", operation: "Put", type: "json", value: 8 }] }, {}],
    ["publishing options", { publishAt: "2030-01-01T00:00:00Z" }, {}],
    ["publishing options", { urgent: true }, {}],
    ["publishing options", { undoWindow: "1h" }, {}],
    ["publishing options", { expiresAfter: "1h" }, {}],
    ["publishing options", { standby: "slow" }, {}],
    ["warnings", { warnings: [{ code: "TypeChanged", key: "timeout", message: "was a string" }] }, {}],
    ["affected descendants", {}, { impact: { namespaces: [], hidden: 1 } }],
  ];
  for (const [aspect, fields, review] of cases) {
    const groups = grouped(request("/a"), request("/b", fields, review));
    expect(groups.map(({ differs }) => differs)).toEqual([undefined, { from: 1, aspects: [aspect] }]);
  }
});

test("changes that only look alike are never grouped", () => {
  const secret = { changes: [{ key: "timeout", operation: "Put", sensitive: true }] };
  const cases: [fields: object, review: object][] = [
    [secret, {}],
    [{}, diff({}, { masked: true })],
    [{}, diff({}, { truncated: true })],
    [{}, diff({ before: undefined, value: undefined })],
    [{}, { effective: [{ key: "timeout", before: { namespace: "/", sensitive: true } }] }],
  ];
  for (const [fields, review] of cases) {
    expect(grouped(request("/a", fields, review), request("/b", fields, review))).toHaveLength(2);
  }
});

test("one edit of different documents is a group that says so", () => {
  const edit = (namespace: string): PublishRequest => {
    const changes = [{ key: "db", operation: "Put", type: "json", value: { host: namespace, pool: 8 } }];
    return request(namespace, { changes }, diff({ path: "/db/pool" }));
  };
  expect(grouped(edit("/a"), edit("/b")).map(hasDifferentContext)).toEqual([true]);
});

test("a note is listed once, with its requests unless all have it", () => {
  const frozen = request("/a", { reason: "Slow" }, { waiting: { reason: "Frozen", message: "/a is frozen" } });
  const questioned = request("/b", { reason: "Slow" });
  const comment = { author: "user:cleo", key: "timeout", comment: "Why?" } as Comment;
  const members: Group["members"] = [
    { request: frozen, comments: [] },
    { request: questioned, comments: [comment, comment] },
  ];
  expect(notesOfGroup({ members })).toEqual([
    { label: "Requested by", text: "ada" },
    { label: "Reason", text: "Slow" },
    { label: "Waits", text: "/a is frozen", only: [frozen] },
    { label: "Comment by cleo on timeout", text: "Why?", only: [questioned] },
  ]);
});

test("a closed HTTP channel skips a request, unless the plugin can write to its object", () => {
  const closed = { refusals: { approve: { code: "channelClosed", message: "use Kubernetes" } } };
  const withObject = request("/a", { object: { kubernetesNamespace: "shop", name: "slow" } }, closed);
  expect(whySkipped(withObject, "kubectl")).toBeUndefined();
  expect(whySkipped(withObject, "dev")).toBe("use Kubernetes");
  expect(whySkipped(request("/a", {}, closed), "kubectl")).toBe("use Kubernetes");
});

test("what the page cannot show, or an approval would not help, is skipped", () => {
  const why = (fields: object, review?: object): string | undefined => whySkipped(request("/a", fields, review), "dev");
  expect(why({})).toBeUndefined();
  expect(why({ operation: "Govern" })).toContain("its own page");
  expect(why({}, diff({}, { truncated: true }))).toContain("whole diff");
  expect(why({ newOption: true })).toContain("cannot show: newOption");
  expect(why({ state: "Withdrawn" })).toBe("it is withdrawn");
  expect(why({}, { outdated: "timeout has changed" })).toContain("outdated");
  expect(why({}, { ownApproval: { given: true, wouldCount: false } })).toContain("already");
});
