import { LeaseLogError } from "@coracle/lease-log";
import { silentLogger } from "@coracle/pod";
import { describe, expect, it } from "vitest";
import { PreferredPrimary } from "../src/node/preferred-primary.ts";
import {
  FIRST_HEAD_START_MS,
  HEAD_START_MS,
  HONOURED_ANNOTATION,
  headStart,
  nextPreferredStep,
  SETTLE_MS,
} from "../src/node/preferred-rules.ts";
import { createDiskGuard } from "../src/store/writer/disk-guard.ts";

const state = { wanted: 1, honoured: "0", id: "kvstore-0", set: "kvstore", inSync: ["kvstore-0", "kvstore-1"] };

describe("the preferred primary (MASTER_ORDINAL)", () => {
  it.each([
    ["gets a switchover when it is in sync", {}, { kind: "switchover", to: "kvstore-1", value: "1" }],
    ["is waited for while it is not in sync", { inSync: ["kvstore-0"] }, { kind: "wait" }],
    ["is waited for while it is slow", { slowMembers: [{ id: "kvstore-1" }] }, { kind: "wait" }],
    ["only records the setting in the Lease if it already leads", { id: "kvstore-1" }, { kind: "note", value: "1" }],
    ["gets no second switchover after a later failover", { honoured: "1" }, { kind: "nothing" }],
    ["records a changed value as pending", { id: "kvstore-1", ageMs: 0 }, { kind: "note", value: "1 pending" }],
    ["records a pending value once", { id: "kvstore-1", ageMs: 0, honoured: "1 pending" }, { kind: "nothing" }],
    ["is final after SETTLE_MS", { id: "kvstore-1", ageMs: SETTLE_MS, honoured: "1 pending" }, { value: "1" }],
    ["is recorded as final at once in a new store", { id: "kvstore-1", ageMs: 0, honoured: undefined }, { value: "1" }],
    ["gets the lead back while the value is pending", { honoured: "1 pending" }, { kind: "switchover" }],
    ["gets no second switchover from one process", { hasHandedOver: true }, { kind: "note", value: "1" }],
    ["causes no switchover if the setting is missing", { wanted: undefined }, { kind: "nothing" }],
  ])("%s", (_, change, step) => {
    expect(nextPreferredStep({ ...state, ...change })).toMatchObject(step);
  });

  const empty = { isLeaseHeld: false, hasData: false };
  const used = { isLeaseHeld: false, hasData: true };

  it.each([
    ["has a head start over other pods on the first start", {}, empty, 0, true],
    ["still has its head start five seconds into the first start", {}, empty, 5000, true],
    ["loses its head start after FIRST_HEAD_START_MS", {}, empty, FIRST_HEAD_START_MS, false],
    ["has a head start over members with data, after a new setting or a lost Lease", {}, used, 0, true],
    ["loses its head start over members with data after HEAD_START_MS", {}, used, HEAD_START_MS, false],
    ["has no head start while the Lease is held", {}, { ...empty, isLeaseHeld: true }, 0, false],
    ["has no head start after a failover", { honoured: "1" }, used, 0, false],
    ["never delays its own candidacy", { id: "kvstore-1" }, empty, 0, false],
  ])("%s", (_, change, facts, uptimeMs, waits) => {
    expect(headStart({ ...state, ...change }, facts, uptimeMs) !== undefined).toBe(waits);
  });

  it("is retried only after a delay when the switchover fails", async () => {
    let now = 0;
    let tries = 0;
    const preferred = new PreferredPrimary({
      id: "kvstore-0",
      set: "kvstore",
      election: {
        observed: { holder: "kvstore-0", epoch: 1, annotations: { [HONOURED_ANNOTATION]: "0" } },
        annotate: () => Promise.reject(new LeaseLogError("closed", "not expected here")),
      },
      log: {
        status: () => ({ role: "primary", inSync: state.inSync }) as never,
        switchover: async () => {
          tries++;
          throw new LeaseLogError("switchover-failed", "it is behind");
        },
      },
      env: { MASTER_ORDINAL: "1" },
      logger: silentLogger,
      now: () => now,
    });
    await preferred.check();
    await preferred.check();
    expect(tries).toBe(1);
    now += 60_000;
    await preferred.check();
    expect(tries).toBe(2);
  });
});

describe("the disk guard", () => {
  const MIB = 2 ** 20;
  const guarded = async (freeMib: number, use: { reusable?: number; pending?: number; log?: number } = {}) => {
    const { reusable = 0, pending = 0, log = 0 } = use;
    const disk = createDiskGuard(
      "/data",
      64 * MIB,
      () => ({ reusableBytes: reusable * MIB, pendingBytes: pending * MIB, logBytes: log * MIB }),
      async () => ({ freeBytes: freeMib * MIB, totalBytes: 1024 * MIB }),
    );
    await disk.check();
    return { writes: disk.refusal(false) === undefined, expiries: disk.refusal(true) === undefined };
  };

  it("refuses writes below the free-space reserve, and expiry changes below half of it", async () => {
    expect(await guarded(64)).toEqual({ writes: true, expiries: true });
    expect(await guarded(63)).toEqual({ writes: false, expiries: true });
    expect(await guarded(31)).toEqual({ writes: false, expiries: false });
  });

  it("counts reusable data pages and compactable log as free space, minus unflushed writes", async () => {
    expect(await guarded(20, { reusable: 44 })).toEqual({ writes: true, expiries: true });
    expect(await guarded(20, { log: 46 })).toEqual({ writes: true, expiries: true });
    expect(await guarded(100, { pending: 37 })).toEqual({ writes: false, expiries: true });
  });

  it("refuses writes when the log has no room, however many free pages the data file has", async () => {
    expect(await guarded(7, { reusable: 900 })).toEqual({ writes: false, expiries: true });
  });

  it.each([
    [1024, 64],
    [16, 1],
    [0, 0.25],
  ])("with %i MiB free limits one LMDB transaction to %d MiB", async (freeMib, maxMib) => {
    const use = () => ({ reusableBytes: 0, pendingBytes: 0, logBytes: 0 });
    const space = async () => ({ freeBytes: freeMib * MIB, totalBytes: 1024 * MIB });
    const disk = createDiskGuard("/data", 64 * MIB, use, space);
    await disk.check();
    expect(disk.maxChangeBytes).toBe(maxMib * MIB);
    // Data that replaces 100 MiB must leave the reserve free.
    expect(disk.fits((freeMib + 36) * MIB, 100 * MIB)).toBe(true);
    expect(disk.fits((freeMib + 37) * MIB, 100 * MIB)).toBe(false);
  });

  it("reserves at most an eighth of a small disk, and nothing if the reserve is 0", async () => {
    const space = async () => ({ freeBytes: 8 * MIB, totalBytes: 64 * MIB });
    const use = () => ({ reusableBytes: 0, pendingBytes: 0, logBytes: 0 });
    const small = createDiskGuard("/data", 64 * MIB, use, space);
    await small.check();
    expect(small.refusal(false)).toBeUndefined();
    const none = createDiskGuard("/data", 0, use, async () => ({ freeBytes: 0, totalBytes: 64 * MIB }));
    await none.check();
    expect(none.refusal(false)).toBeUndefined();
  });
});
