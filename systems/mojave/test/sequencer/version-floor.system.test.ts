import { buffer } from "node:stream/consumers";
import { decodeRlp } from "@coracle/evm";
import { until } from "@coracle/testing";
import { expect, it } from "vitest";
import { recordNames } from "../../src/records/names.ts";
import { encodeCommand, SEQUENCER_VERSION } from "../../src/sequencer/command.ts";
import { areAllUpgraded, createUpgradeTask, floorChange } from "../../src/sequencer/version-floor.ts";
import { TestSequencers } from "../support/sequencers.ts";

it.each([
  ["is upgraded", "streaming", SEQUENCER_VERSION, true, true],
  ["is older", "streaming", 3, true, false],
  ["is older, and still copies", "snapshot", 0, false, false],
  ["is in sync, and has not connected yet", "connecting", 0, true, false],
  ["is gone", "connecting", 0, false, true],
])("whether the floor rises while a standby %s", (_, state, commandsVersion, isInSync, rises) => {
  const status = { id: "a", inSync: isInSync ? ["a", "b"] : ["a"], replicas: [{ id: "b", state, commandsVersion }] };
  expect(areAllUpgraded(status)).toBe(rises);
});

it("only the floor's entry and later snapshots have a version other than 1, at which earlier releases stop", async () => {
  const entryOf = (change) => encodeCommand({ kind: "records", changes: [change] });
  expect(decodeRlp(entryOf(["pause", undefined]))[0][0]).toBe(1);
  expect(decodeRlp(entryOf(floorChange()))[0][0]).toBe(2);

  let isMixed = true;
  const tasks = ({ log }) => [
    createUpgradeTask({ status: () => ({ ...log.status(), ...(isMixed && { inSync: ["old"] }) }) }),
  ];
  await using group = await TestSequencers.create({ tasks });
  const { state, records } = await group.start("a");
  const snapshotVersion = async () => {
    const bytes = await buffer((await state.snapshot()).chunks);
    return decodeRlp(bytes.subarray(4, 4 + bytes.readUInt32BE(0)))[1][0];
  };
  await until(() => records.get(recordNames.storeId) !== undefined);
  expect(await snapshotVersion()).toBe(1);
  isMixed = false;
  await until(() => records.get(recordNames.minVersion) !== undefined);
  expect(await snapshotVersion()).toBe(2);

  const command = entryOf([recordNames.minVersion, Uint8Array.of(SEQUENCER_VERSION + 1)]);
  expect(() => state.apply([{ epoch: 9, index: 1e6, command }])).toThrow("A newer version has run this rollup");
});
