import { expect, it } from "vitest";
import { nextMinimum, SecondCopy } from "../src/node/second-copy.ts";
import { lossInShard } from "../src/operator/deletion.ts";

it.each([
  ["rises once three are in sync", "1", 3, 3, "2"],
  ["stays lowered during an outage", "1", 2, 3, "1"],
  ["stays when members are lost", "2", 2, 3, "2"],
  ["falls when the store is scaled down", "2", 2, 1, "1"],
  ["stays when the store is stopped", "2", 2, 0, "2"],
])("the default of MIN_IN_SYNC %s", async (_, current, inSync, size, expected) => {
  const readSize = async () => size;
  expect(await nextMinimum({ isAutomatic: true, readSize }, current, inSync)).toBe(expected);
  expect(await nextMinimum({ isAutomatic: false, readSize }, current, inSync)).toBe("1");
});

it("only a new store gets that default", () => {
  const secondCopy = new SecondCopy({ isAutomatic: true, readSize: async () => 3, logger: console });
  const inEpoch = (epoch: number) => ({
    annotations: { "coracle.dev/in-sync": JSON.stringify({ dataId: "D", epoch, version: 0, members: ["a"] }) },
  });
  expect(secondCopy.annotate(undefined, inEpoch(0))).toMatchObject({ annotations: { "coracle.dev/in-sync-min": "1" } });
  expect(secondCopy.annotate(undefined, inEpoch(7))).toEqual(inEpoch(7));
});

it("that default outlives a deleted Lease", async () => {
  const secondCopy = new SecondCopy({ isAutomatic: true, readSize: async () => 3, logger: console });
  const annotations = { "coracle.dev/in-sync-min": "2" };
  const deleted = { epoch: 0, annotations: {} };
  for (const observed of [{ epoch: 7, annotations }, deleted]) {
    const subscribe = (listener: () => void) => {
      listener();
      return () => {};
    };
    const phase = secondCopy.phase({ observed, subscribe } as never);
    await phase.start?.(undefined as never);
    await phase.stop?.(undefined as never);
  }
  expect(secondCopy.annotate(deleted as never, {})).toEqual({ annotations });
});

it.each([
  ["is ready and in sync", ["a", "b"], ["b"], [], undefined],
  ["is not in sync", ["a"], ["b"], [], "data"],
  ["is not ready", ["a", "b"], ["a"], [], "data"],
  ["has a PVC that is being deleted", ["a", "b"], ["b"], ["b"], "data"],
  ["is named by no Lease", undefined, ["b"], [], "data"],
])("the loss from deleting a disk, if the other member %s", (_, inSync, ready, doomed, kind) => {
  expect(lossInShard({ inSync, claimOwners: ["a", "b"], doomed }, ["a"], ready)?.kind).toBe(kind);
});
