import { expect, it } from "vitest";
import { Handover } from "../src/driver/handover.ts";
import { Roles } from "../src/driver/roles.ts";
import { successorsWhenStopping } from "../src/driver/shutdown.ts";
import type { LogClock } from "../src/options.ts";

const TIMEOUT_MS = 1000;

function begin() {
  const roles = new Roles();
  roles.update({ role: "primary", primary: "a", epoch: 4 });
  let onTimeout = (): void => {};
  const after: LogClock["after"] = (_, task) => {
    onTimeout = task;
    return () => {};
  };
  const handover = new Handover("b", roles, { now: () => 0, every: () => () => {}, after }, TIMEOUT_MS);
  roles.update({ role: "replica", primary: undefined, epoch: 4 });
  return { roles, result: handover.result, timeOut: () => onTimeout() };
}

it("a switchover resolves when the chosen successor becomes primary", async () => {
  const { roles, result } = begin();
  roles.update({ role: "replica", primary: "b", epoch: 5 });
  await expect(result).resolves.toBeUndefined();
});

it.each(["c", "a"])("a switchover fails as soon as %s becomes primary instead of the successor", async (primary) => {
  const { roles, result } = begin();
  roles.update({ role: "replica", primary, epoch: 5 });
  await expect(result).rejects.toMatchObject({ code: "switchover-failed", message: `${primary} took over, not b` });
});

it("a switchover fails if the successor does not become primary in time", async () => {
  const { result, timeOut } = begin();
  timeOut();
  await expect(result).rejects.toMatchObject({ code: "switchover-failed", message: /b did not take over in time/ });
});

function successorsOf(id: string, pods: string[], traits = {}, slowMembers = [], mode = "async") {
  const others = pods.filter((pod) => pod !== id);
  const replicas = others.map((pod) => ({ id: pod, state: "streaming", durableIndex: 1, lagMs: 0, ...traits[pod] }));
  return successorsWhenStopping({ id, mode, replicas, inSync: pods, slowMembers });
}

it.each([2, 3, 12])("a rollout of %i pods changes the primary once, or twice if the highest leads", (length) => {
  const pods = Array.from({ length }, (_, n) => `pod-${n}`);
  for (const first of pods) {
    const primaries = [first];
    for (const pod of pods.toReversed()) if (pod === primaries.at(-1)) primaries.push(successorsOf(pod, pods)[0]);
    expect(primaries).toHaveLength(first === pods.at(-1) ? 3 : 2);
  }
});

it("a stopping primary turns last to replicas that lag, are full or are slow", () => {
  const traits = { b: { lagMs: 900 }, c: { isFull: true } };
  expect(successorsOf("a", [..."abcde"], traits, [{ id: "d" }])).toEqual([..."ebcd"]);
  expect(successorsOf("a", [..."abcde"], traits, [{ id: "d" }], "sync")).toEqual([..."becd"]);
});
