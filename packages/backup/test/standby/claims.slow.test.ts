import { HARMS_OF } from "@coracle/base";
import { describe, expect, test } from "vitest";
import { restoreWarnings } from "../../src/agent/restored.ts";
import type { Claim } from "../../src/format/promotions.ts";
import { PromotionRecords } from "../../src/succession/records.ts";
import { signed } from "../../src/succession/signatures.ts";
import { CLAIM_LIFE_MS } from "../../src/succession/who-serves.ts";
import { memoryDestination, type ToyStore } from "../archive/toy.ts";
import { Bucket, KEY, MAIN_URL, SECOND_URL, type Site } from "./sites.ts";

async function pair(closing: Bucket["closing"] = "signed", prepare = (_west: Site) => {}) {
  const bucket = Object.assign(new Bucket(), { closing });
  const east = bucket.add("east").found("first");
  const west = bucket.add("west");
  prepare(west);
  west.becomeStandby();
  const store = east.store as ToyStore;
  store.write("a");
  await bucket.run(4000);
  const records = new PromotionRecords({ destination: memoryDestination(east.objects) }, "toy");
  const promote = (site: Site, order = {}) => bucket.until(site.promote(order));
  const plant = (record: Claim) => records.relay({ kind: "claim", record });
  const erase = (isMeant = (_text: string) => true) => {
    for (const [key, bytes] of east.objects)
      if (key.includes("/_promotions/") && isMeant(String(bytes))) east.objects.delete(key);
  };
  const stranger = { atMs: east.now(), id: "0123456789ab", store: "nobody", location: {}, line: ["nobody", "first"] };
  /** Begins a planned move, and kills its command once it has claimed. */
  const abandon = async () => {
    const command = west.promote({ kind: "planned" });
    while ((await records.load()).claim.length === 0) await bucket.run(5);
    command.kill();
  };
  return { bucket, east, west, store, records, promote, plant, erase, stranger, abandon };
}

async function movedThereAndBack() {
  const { bucket, east, west, store, promote } = await pair();
  await promote(west, { kind: "planned" });
  east.becomeStandby();
  await bucket.run(10_000);
  await promote(east, { kind: "planned" });
  await bucket.run(10_000);
  return { bucket, east, west, store };
}

const statusOf = ({ archiver }: Site) => archiver?.status().succession;

describe("whoever can only write the bucket", () => {
  test("raises an alert with a claim, which a forced promote ends", async () => {
    const { bucket, east, west, plant, stranger, promote } = await pair();
    await plant(stranger);
    await bucket.run(20_000);
    expect(east.isServing).toBe(true);
    expect(statusOf(east)?.ignoredClaim).toMatchObject({ store: "nobody", cause: "unsigned" });
    await bucket.run(150_000);
    expect(west.follower?.status()).toMatchObject({
      state: "following",
      problems: [expect.stringContaining("ignores")],
    });
    await promote(east, { isForced: true });
    await bucket.run(90_000);
    expect([statusOf(east), west.follower?.status().state]).toEqual([undefined, "following"]);
  });

  test("can use neither a signature that it has seen, nor a signed claim of another line", async () => {
    const { bucket, east, plant, stranger } = await pair();
    const other = await signed("toy", KEY.identities, { ...stranger, line: ["nobody", "staging"] });
    await plant(other);
    await plant({ ...other, id: "0123456789ac", line: stranger.line });
    await plant({
      ...stranger,
      atMs: stranger.atMs - 9,
      store: "first",
      location: east.location,
      line: ["first", "staging"],
    });
    await bucket.run(20_000);
    expect(east.isServing).toBe(true);
    await plant(await signed("toy", KEY.identities, { ...stranger, id: "0123456789ad" }));
    await bucket.run(6000);
    expect(east.isServing).toBe(false);
  });

  test("does not revive a promotion by deleting the claim that has overruled it", async () => {
    const { bucket, east, west, promote, erase } = await pair();
    await promote(west, { kind: "planned" });
    const accepted = HARMS_OF.promote.filter((harm) => harm !== "--close-other-store");
    await expect(promote(east, { accepted, givesKey: true })).rejects.toThrow("--close-other-store opens");
    await promote(east, { accepted: ["--close-other-store"], givesKey: true });
    await bucket.run(10_000);
    west.killAgent();
    erase((text) => text.includes('"store":"first","location"'));
    east.startAgent();
    await bucket.run(20_000);
    expect([east.isServing, west.isServing]).toEqual([true, false]);
  });

  test("does not open a closed store, which still says that it is closed", async () => {
    const { bucket, east, west, promote, erase, plant, records, stranger } = await pair();
    await promote(west, { kind: "planned" });
    west.killAgent();
    const [{ id }] = (await records.load()).claim;
    const forged = { ...stranger, atMs: east.now(), store: "first", location: east.location };
    await plant({ ...forged, withdraws: id });
    await plant({ ...forged, id: "0123456789ac" });
    await bucket.run(20_000);
    expect(east.isServing).toBe(false);
    erase();
    await bucket.run(20_000);
    expect(statusOf(east)).toMatchObject({ closedReason: east.closedFor, advice: [{ action: "promote-by-force" }] });
    await expect(promote(east)).rejects.toThrow(/is closed/);
    await promote(east, { isForced: true });
    expect(east.isServing).toBe(true);
  });

  test.each([
    ["any", false],
    ["off", true],
  ] as const)("with the closing %s, leaves the store serving: %s", async (closing, isServing) => {
    const { bucket, east, plant, stranger } = await pair(closing);
    await plant(await signed("toy", KEY.identities, stranger));
    await bucket.run(10_000);
    expect([east.isServing, statusOf(east)?.ignoredClaim?.cause]).toEqual([isServing, isServing ? "off" : undefined]);
  });
});

test("a standby that signs nothing is promoted, and its source closes once the operator has said so", async () => {
  const { bucket, east, west, promote } = await pair("signed", (west) => Object.assign(west, { hasKey: false }));
  east.killAgent();
  await promote(west);
  east.startAgent();
  await bucket.run(10_000);
  expect(statusOf(east)?.advice?.[0]).toEqual({ when: "claim-is-yours", action: "obey" });
  Object.assign(east, { closing: "any" }).startAgent();
  await bucket.run(10_000);
  expect([east.isServing, west.isServing]).toEqual([false, true]);
});

test("a new standby follows a source that ignores a promotion only once the promoted store is silent", async () => {
  const { bucket, east, west, promote } = await pair("signed", (west) => Object.assign(west, { hasKey: false }));
  east.killAgent();
  await promote(west);
  east.startAgent();
  const followedAfter = async (ms: number) => {
    await bucket.run(ms);
    const north = Object.assign(bucket.add("north"), { named: "first" }).becomeStandby();
    await bucket.run(5000);
    const { state, store } = north.follower.status();
    north.killAgent();
    return [state, store];
  };
  expect(await followedAfter(120_000)).toEqual(["following", west.store.id]);
  west.killAgent();
  expect(await followedAfter(120_000)).toEqual(["following", "first"]);
});

test("a planned move refuses at once if the source's closing is off", async () => {
  const { west, promote } = await pair("off");
  await expect(promote(west, { kind: "planned", isDryRun: true })).rejects.toThrow(/closing turned off/);
});

describe("a closed store", () => {
  test("needs the key to close a successor that lives", async () => {
    const { bucket, east, west, promote } = await pair();
    await promote(west, { kind: "planned" });
    await bucket.run(6000);
    await expect(promote(east, { isForced: true })).rejects.toThrow(/--backup-key/);
    expect(await promote(east, { isForced: true, givesKey: true })).toMatchObject({ closes: west.store?.id });
    await bucket.run(6000);
    expect([east.isServing, west.isServing]).toEqual([true, false]);
  });

  test("is opened without the bucket, and stays open when that returns, whatever the clocks say", async () => {
    const { bucket, east, west, promote } = await pair("any", (west) => Object.assign(west, { skewMs: 3_600_000 }));
    await promote(west, { kind: "planned" });
    east.access = "none";
    await expect(promote(east)).rejects.toThrow(/open it with --without-archive --close-other-store/);
    for (const harm of ["--without-archive", "--close-other-store"] as const)
      await expect(promote(east, { accepted: [harm] })).rejects.toThrow(/can't be read/);
    await promote(east, { isForced: true });
    await bucket.run(10_000);
    expect([east.isServing, statusOf(east)?.successor]).toEqual([true, undefined]);
    expect(statusOf(east)?.isParentUntold).toBe(true);
    east.access = "read-write";
    east.startAgent();
    await bucket.run(15_000);
    expect([east.isServing, west.isServing]).toEqual([true, false]);
  });
});

describe("a move that is given up", () => {
  test("is withdrawn by its standby, so that the source opens again", async () => {
    const { bucket, east, west, abandon } = await pair();
    await abandon();
    await bucket.run(10_000);
    expect(statusOf(east)?.successor).toMatchObject({ isPending: true, isClosed: true });
    await bucket.run(120_000);
    expect([east.isServing, statusOf(east), west.follower?.status().problems]).toEqual([true, undefined, []]);
  });

  test("is shown while its claim can't be withdrawn, and closes no store after its time", async () => {
    const { bucket, east, west, abandon } = await pair();
    east.killAgent();
    await abandon();
    west.access = "read";
    await bucket.run(130_000);
    expect(west.follower?.status().problems.join()).toContain("has claimed the source's place");
    bucket.clock.jump(CLAIM_LIFE_MS);
    east.startAgent();
    await bucket.run(90_000);
    expect([east.isServing, west.follower?.status().problems]).toEqual([true, []]);
  });

  test("keeps a source closed that has answered it, until the operator calls it off", async () => {
    const { bucket, east, west, abandon, promote } = await pair();
    west.killAgent();
    await abandon();
    await bucket.run(10_000);
    bucket.clock.jump(CLAIM_LIFE_MS);
    await bucket.run(10_000);
    expect(east.isServing).toBe(false);
    await promote(east);
    await bucket.run(10_000);
    expect(east.isServing).toBe(true);
  });
});

describe("a rehearsal", () => {
  test("does not pass for a promotion, and says what it lacks", async () => {
    const { bucket, east, west, store, promote } = await pair();
    await promote(west, { kind: "rehearsal" });
    for (const value of "bcd") store.write(value);
    await bucket.run(3000);
    for (const order of [{}, { isDryRun: true }, { kind: "planned" }, { isForced: true }])
      await expect(promote(west, order)).rejects.toThrow(
        /is a rehearsal.*lacks 3 archived entries[\s\S]*--standby-of s3:\/\/main/,
      );
    west.access = "none";
    await expect(promote(west, { isForced: true })).rejects.toThrow(/is a rehearsal/);
    await expect(promote(east, { kind: "rehearsal" })).rejects.toThrow(/can't be rehearsed/);
  });

  test("says that a source whose closing is off goes on serving", async () => {
    const { west, promote } = await pair("off");
    await promote(west, { kind: "rehearsal" });
    expect((await promote(west, { keepsRehearsal: true })).text).toContain("does not close for this");
  });

  test.each([MAIN_URL, SECOND_URL])("in %s becomes the real store on request, which closes the source", async (url) => {
    const { bucket, east, west, store, promote } = await pair("signed", (west) => Object.assign(west, { url }));
    await promote(west, { kind: "rehearsal" });
    store.write("b");
    expect(await promote(west, { keepsRehearsal: true })).toMatchObject({ outcome: "promoted", closes: "first" });
    await bucket.run(20_000);
    expect([east.isServing, statusOf(west)?.promotion?.kind]).toEqual([false, "failover"]);
    expect(statusOf(east)?.successor?.lacks).toMatchObject([{ firstIndex: 2, lastIndex: 2 }]);
    expect(await promote(west)).toMatchObject({ outcome: "repeated" });
  });
});

test.each([true, false])(
  "a restore to before a move there and back serves if it is confirmed: %s",
  async (isConfirmed) => {
    const { bucket, east, west, store } = await movedThereAndBack();
    const options = { destination: memoryDestination(east.objects), store: "first", location: west.location };
    expect(await restoreWarnings(store.system, { ...options, location: east.location })).toEqual([]);
    expect(await restoreWarnings(store.system, options)).toEqual([expect.stringContaining("closes that store")]);
    await bucket.until(east.restore(store, 1, isConfirmed));
    await bucket.run(20_000);
    expect([east.isServing, west.isServing]).toEqual([isConfirmed, false]);
    if (isConfirmed) expect(statusOf(west)?.notes.join()).toContain("does not continue this one");
  },
);

test("a restore onto an ancestor's disks serves, also if the agent has closed them before it was recorded", async () => {
  const { bucket, east, west, store } = await movedThereAndBack();
  const lost = east.store.id;
  east.killAgent();
  Object.assign(east, { store, members: [], sourceUrl: undefined, note: undefined }).startAgent();
  await bucket.run(10_000);
  expect(east.isServing).toBe(false);
  await bucket.until(east.recordRestore(lost));
  for (let seconds = 0; seconds < 90; seconds++) {
    expect([east.isServing, west.isServing]).toEqual([true, false]);
    await bucket.run(1000);
  }
});

test.each([1, 2])("a forced promotion closes the last of %d stores on the source's empty disks", async (count) => {
  const { bucket, east, west, promote } = await pair();
  const stores = ["second", "third"].slice(0, count);
  for (const store of stores) {
    east.killAgent();
    east.found(store);
    (east.store as ToyStore).write("b");
    await bucket.run(120_000);
  }
  await expect(promote(west)).rejects.toThrow(`now runs as store ${stores.at(-1)}`);
  expect(await promote(west, { isForced: true })).toMatchObject({ outcome: "promoted", closes: stores.at(-1) });
  await bucket.run(20_000);
  expect([east.isServing, west.isServing]).toEqual([false, true]);
});

test("a second standby says where its source has gone, and names the store that its promotion would close", async () => {
  const { bucket, west, promote } = await pair("signed", (west) => Object.assign(west, { url: SECOND_URL }));
  const north = bucket.add("north").becomeStandby();
  await promote(west, { kind: "planned" });
  west.store?.write("b");
  await bucket.run(120_000);
  const status = north.follower?.status();
  expect(status).toMatchObject({
    state: "stopped",
    isSourceIdle: false,
    advice: [{}, { action: "follow", url: SECOND_URL }],
  });
  expect(status?.lagMs).toBeGreaterThanOrEqual(120_000);
  await expect(promote(north)).rejects.toThrow(/--standby-of s3:\/\/second/);
  expect(await promote(north, { isForced: true, isDryRun: true })).toMatchObject({ closes: west.store?.id });
  Object.assign(north, { sourceUrl: SECOND_URL }).startAgent();
  await bucket.run(10_000);
  expect([north.follower?.status().state, north.members[0].content?.values]).toEqual(["following", ["a", "b"]]);
});
