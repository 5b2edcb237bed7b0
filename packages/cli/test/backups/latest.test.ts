import { expect, it } from "vitest";
import { chooseLatest, lostStoreIn, timeInName } from "../../src/backups/choose-latest.ts";

const at = (source, timeMs, rest = {}) => ({ source, from: `${source}@${timeMs}`, timeMs, ...rest });
const archive = (timeMs, rest = {}) => ({ newest: at("agent", timeMs), needsStore: false, isServing: true, ...rest });
const lost = { isServing: false };

it.each([
  ["the archive, and not last night's copy", archive(9), [at("job", 5), at("local", 7)], "agent@9"],
  ["the archive after the disks were lost", archive(9, lost), [at("job", 5)], "agent@9"],
  ["a newer copy of the store that serves", archive(3), [at("job", 4), at("job", 8), at("local", 7)], "job@8"],
  ["a copy while nothing is archived", archive(0, { newest: undefined, ...lost }), [at("local", 1)], "local@1"],
  ["the last copy before an emptied store", archive(9, { emptySinceMs: 6 }), [at("job", 5), at("job", 7)], "job@5"],
  [
    "the archive, beside another cluster's older copy",
    archive(9),
    [at("local", 1, { isFromElsewhere: true })],
    "agent@9",
  ],
])("latest is %s", (_title, state, backups, from) => {
  expect(chooseLatest(state, backups)).toMatchObject({ chosen: { from } });
});

it.each([
  ["a newer copy may be of emptied disks", archive(3, lost), [at("job", 8)], ["job@8", "agent@3"]],
  [
    "the newest is from another address",
    archive(3),
    [at("local", 8, { isFromElsewhere: true })],
    ["local@8", "agent@3"],
  ],
  ["the archive has several stores", archive(0, { newest: undefined, needsStore: true }), [at("job", 8)], ["job@8"]],
])("the operator must choose if %s", (_title, state, backups, choices) => {
  expect(chooseLatest(state, backups)).toEqual({
    doubt: expect.any(String),
    others: choices.map((from) => expect.objectContaining({ from })),
  });
});

const here = { cluster: "one", namespace: "shop", installation: "kv" };
const stored = (store, restorableAtMs, rest = {}) => ({
  store,
  restorableAtMs,
  hasData: true,
  location: here,
  ...rest,
});
const running = { isRunning: true };
const fork = { ...running, parents: [{ reason: "behind" }] };
const blank = { ...running, hasData: false };
const elsewhere = { location: { ...here, namespace: "rehearsal" } };

it.each([
  ["the one that began empty after an accepted loss", [stored("a", 3), stored("b", 8, running)], "b"],
  ["the fork that went on from old disks", [stored("a", 3), stored("b", 8, fork)], "b"],
  ["the last one before the emptied disks", [stored("a", 3), stored("b", 8), stored("c", 9, blank)], "b"],
  ["the running one, also after one that was never restorable", [stored("a", null), stored("b", 8, running)], "b"],
  ["unknown if the running one is not restorable", [stored("a", 3), stored("b", null, running)], undefined],
  ["not a newer one elsewhere", [stored("a", 3, running), stored("b", 8, elsewhere)], "a"],
  ["unknown if all ran elsewhere", [stored("a", 3, elsewhere), stored("b", 8, blank)], undefined],
  ["unknown if a fork has no backup yet", [stored("a", 3), stored("b", null, { ...fork, hasData: false })], undefined],
  ["unknown if the last one is not restorable", [stored("a", 3), stored("b", null), stored("c", 9, blank)], undefined],
  ["unknown if another here has newer backups", [stored("a", 3, running), stored("b", 8)], undefined],
  ["unknown if none is known to run here", [stored("a", 3), stored("b", 8)], undefined],
])("the lost store is %s", (_title, stores, store) => {
  expect(lostStoreIn(stores)?.store).toBe(store);
});

it("reads the time in a backup's name", () => {
  expect(timeInName("kvstore-20270105T115958Z-e3-i9.kvbackup")).toBe(Date.parse("2027-01-05T11:59:58Z"));
});
