import { commitRecorder } from "@coracle/lease-log";
import { expect, it } from "vitest";
import { closeForRestore, witnessReport } from "../src/node/witness.ts";
import { findCommand } from "../src/server/commands/commands.ts";
import { checkRestoreGate, RESTORE_ANNOTATION } from "../src/server/restore-gate.ts";

const leaseIn = (state: string) => ({ annotations: { [RESTORE_ANNOTATION]: state } });
const record = JSON.stringify({ dataId: "new", epoch: 0, version: 0, members: ["kvstore-0"] });
const founding = { annotations: { "coracle.dev/in-sync": record } };

it.each([
  ["GET k", true],
  ["SET k v", true],
  ["EVAL x 0", true],
  ["KEYS *", true],
  ["REPLACEMENT BEGIN", false],
  ["DEL k", true],
  ["DEL kvstore:restore:probe", false],
  ["DBSIZE", false],
  ["STATUS", false],
])("%s waits for the restore: %s", (line, waits) => {
  const [name, ...words] = line.split(" ");
  const isRefused = (isClosed) =>
    checkRestoreGate(
      isClosed,
      findCommand(name),
      words.map((word) => Buffer.from(word)),
    ) !== undefined;
  expect([isRefused(true), isRefused(false)]).toEqual([waits, false]);
});

it("only a store that is founded for a restore is closed, and not one that an earlier release has restored", () => {
  expect(closeForRestore(leaseIn("requested"), founding).annotations[RESTORE_ANNOTATION]).toBe("closed");
  expect(closeForRestore(leaseIn("requested"), {})).toEqual({ annotations: { [RESTORE_ANNOTATION]: null } });
  expect(closeForRestore({ annotations: {} }, founding)).toBe(founding);
  expect(closeForRestore(leaseIn("closed"), {})).toEqual({});
});

it("a disk of another store is reported with a code, and an old one of this store without", () => {
  const lease = { annotations: { "coracle.dev/in-sync": '{"dataId":"a","epoch":1,"version":1,"members":["x"]}' } };
  const codeOf = (dataId) => witnessReport({ name: "leader", shard: 0, lease, dataId }, "some").missing[0].code;
  expect([codeOf("a"), codeOf("b")]).toEqual([undefined, "other-store"]);
});

it("a restore that was interrupted shows as missing data", () => {
  const missingIn = (state) => witnessReport({ name: "leader", shard: 0, lease: leaseIn(state) }, undefined).missing;
  expect(missingIn("closed")).toMatchObject([{ consent: `${RESTORE_ANNOTATION}-` }]);
  expect(missingIn("requested")).toEqual([]);
});

it.each([
  ["a primary", {}, {}, 9],
  ["a replica", { role: "replica" }, {}, 5],
  ["a primary in async mode", { mode: "async" }, {}, 5],
  ["a primary that has committed nothing yet", { epoch: 3 }, {}, 5],
  ["a primary that has sealed the record", {}, { finalEpoch: 2 }, 5],
])("when %s stops, the Lease has the right commit position", async (_, status, more, index) => {
  const key = "coracle.dev/in-sync";
  const before = { dataId: "a", epoch: 2, version: 1, members: ["x"], committed: { epoch: 2, index: 5 }, ...more };
  const annotations = { [key]: JSON.stringify(before) };
  const election = {
    observed: { annotations },
    annotate: async (change) => Object.assign(annotations, change(annotations)),
  };
  const applied = { epoch: 2, index: 9 };
  await commitRecorder(election, {
    status: () => ({ role: "primary", mode: "sync", epoch: 2, applied, ...status }),
  }).stop();
  expect(JSON.parse(annotations[key])).toMatchObject({ ...before, committed: { epoch: 2, index } });
});

it("a primary whose Lease writes are refused stops without waiting for a retry", async () => {
  const record = { dataId: "a", epoch: 2, version: 1, members: ["x"] };
  const election = {
    observed: { annotations: { "coracle.dev/in-sync": JSON.stringify(record) } },
    annotate: (_, { retries }) => (retries ? new Promise(() => {}) : Promise.reject(new Error("Unauthorized"))),
  };
  const status = () => ({ role: "primary", mode: "sync", epoch: 2, applied: { epoch: 2, index: 9 } });
  const stopped = commitRecorder(election, { status }).stop();
  expect(await Promise.race([stopped.then(() => "stopped"), new Promise(setImmediate)])).toBe("stopped");
});
