/** The exchange of settings between shards. */
import { isQuickRun, seedCount } from "@coracle/testing";
import { loadBroken } from "@coracle/testing/broken";
import { describe, expect, it } from "vitest";
import { answerRequest, remoteCopy } from "../src/node/sharding/settings-bus.ts";
import {
  ABSENT,
  type Entry,
  idOf,
  MAX_TOMBSTONES,
  missingEntries,
  spareTombstones,
} from "../src/shards/settings/entry.ts";
import type { SettingsCopy } from "../src/shards/settings/sync.ts";
import { SettingsWorld } from "./support/settings-sim.ts";

async function simulate(World: typeof SettingsWorld, seeds: number): Promise<readonly SettingsWorld["seen"][]> {
  const worlds = Array.from({ length: seeds }, (_, seed) => new World(seed));
  for (const [seed, world] of worlds.entries())
    await world.run().catch((cause: unknown) => Promise.reject(new RangeError(`seed ${seed}: ${cause}`, { cause })));
  return worlds.map(({ seen }) => seen);
}

it("simulated shards end with the same users, keep confirmed changes, and bring no deleted user back", async () => {
  const runs = await simulate(SettingsWorld, seedCount(10));
  for (const outcome of isQuickRun ? ["confirmed"] : ["confirmed", "behind", "overruled"])
    expect(runs.some((seen) => seen[outcome] > 0)).toBe(true);
});

describe.skipIf(isQuickRun)("the simulation detects the injected bug:", () => {
  it.each([
    ["a later edit beats a deletion", "entry", "other.stamp.since - own.stamp.since ||", "", /came back/],
    ["clocks are trusted", "entry", "Math.max(now, (stamp?.time ?? 0) + 1)", "now", /came back|is missing/],
    ["unstamped users spread", "entry", 'other.kind === "libraries" &&', "", /has spread/],
    ["the loser is confirmed", "sync", "winners.length > 0 ?", "false ?", /is missing|came back/],
    ["an edit overwrites a conflict", "sync", "if (own.stamp) return false;", "return false;", /was replaced/],
  ])("%s", async (_, name, from, to, finding) => {
    const broken = await loadBroken<{ SettingsWorld: typeof SettingsWorld }>(
      new URL("./support/settings-sim.ts", import.meta.url),
      [{ file: `src/shards/settings/${name}.ts`, from, to }],
    );
    await expect(simulate(broken.SettingsWorld, 20)).rejects.toThrow(finding);
  });
});

const userAt = (time: number, hash = ABSENT): Entry => ({
  ...{ kind: "users", name: String(time).padStart(6, "0"), hash },
  stamp: { since: time, time },
});
const byId = (entries: readonly Entry[]) => new Map(entries.map((entry) => [idOf(entry), entry]));
const TOMBSTONES = Array.from({ length: MAX_TOMBSTONES + 2 }, (_, i) => userAt(i + 1));

it("the oldest tombstones are forgotten unless a shard has the user, and are not fetched again", () => {
  expect(spareTombstones(byId(TOMBSTONES), [byId([userAt(1, "rules")])])).toEqual([userAt(2)]);
  expect(missingEntries(byId(TOMBSTONES.slice(2)), byId(TOMBSTONES), true)).toEqual([]);
});

it("a large index crosses the bus in pages, and never to another store", async () => {
  const index = { digest: "d", entries: byId(TOMBSTONES) };
  const own: SettingsCopy = { index: async () => index, read: async () => [], merge: async () => [] };
  let requests = 0;
  const send = (body: Buffer) => answerRequest(own, "store", body).finally(() => requests++);
  expect([...(await remoteCopy("store", send).index([])).entries.keys()]).toEqual([...index.entries.keys()]);
  expect(requests).toBe(5);
  await expect(remoteCopy("other", send).index([])).rejects.toThrow("not a part of that store");
});
