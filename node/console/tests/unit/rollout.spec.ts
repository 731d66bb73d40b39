import { expect, test } from "@playwright/test";

import { rolloutInterval } from "../../src/api/polling";
import type { Rollout } from "../../src/api/types";
import { BOX, plotOf } from "../../src/pages/rollout/plot";
import { timeLeft } from "../../src/text";

const at = (minute: number): string => `2030-01-02T03:0${minute}:00Z`;

test("a plot has room for its threshold and the moment of the change", () => {
  const plot = plotOf({ threshold: "max 9", samples: [{ at: at(5), value: "1" }] }, at(0));
  expect(plot).toMatchObject({
    changeX: BOX.left,
    thresholdY: BOX.top,
    points: [{ x: BOX.right, y: BOX.bottom, isBeyond: false }],
  });
});

test("a plot copes with a minimum, a single point and no samples", () => {
  const samples = [{ at: at(5), value: "1" }];
  expect(plotOf({ threshold: "min 9", samples }, null)?.points[0]?.isBeyond).toBe(true);
  expect(plotOf({ threshold: "min 1", samples }, null)?.points).toEqual([{ x: 150, y: 56, isBeyond: false }]);
  expect(plotOf({ threshold: "min 1" }, at(0))).toBeUndefined();
});

test("a countdown has two units, and is never negative", () => {
  expect([-5, 1, 250_000, 3_660_000, 90_000_000].map(timeLeft)).toEqual([
    "time is up",
    "1s left",
    "4m 10s left",
    "1h 1m left",
    "1d 1h left",
  ]);
});

test("a rollout is polled sooner while it has changes, and not at all if there is none", () => {
  const idle: Rollout = { namespace: "/shop", revision: 1, stages: ["canary"], changes: [], readers: [] };
  const busy: Rollout = { ...idle, changes: [{ index: 1, namespace: "/shop", keys: [], state: "RollingOut" }] };
  expect(rolloutInterval(null)).toBe(false);
  expect(rolloutInterval(busy)).toBeLessThan(Number(rolloutInterval(idle)));
});
