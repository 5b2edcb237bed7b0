import { expect, test } from "vitest";
import { hasReadyCopy } from "../src/members/copies.ts";

const podOf = ([shard, isReady], ordinal) => ({
  metadata: {
    name: `kvstore-${ordinal}`,
    labels: shard === undefined ? {} : { "coracle.dev/shard": String(shard) },
    ownerReferences: [{ kind: "StatefulSet", uid: "set" }],
  },
  spec: { containers: [{ name: "kvstore" }] },
  status: { phase: "Running", conditions: [{ type: "Ready", status: isReady ? "True" : "False" }] },
});
const ready = (shard?: number) => [shard, true];
const down = (shard?: number) => [shard, false];

test.each([
  ["beside a ready member", [down(), ready()], true],
  ["not in itself", [ready(), down()], false],
  ["in its own shard", [down(1), ready(1), down(0)], true],
  ["not in another shard", [down(1), down(1), ready(0)], false],
  ["before it names its shard, if every shard has a ready member", [down(), ready(0), ready(1)], true],
  ["not before it names its shard, if one shard is down", [down(), ready(0), down(1)], false],
  ["not before it names its shard, if no pod names shard 0", [down(), down(), ready(1)], false],
])("a pod has a ready copy %s", (_title, members, expected) => {
  const pods = members.map(podOf);
  expect(hasReadyCopy(pods[0], pods)).toBe(expected);
});
