/** The follower of a live migration, between a simulated source and simulated shards. `simulate(seed)` repeats a run. */
import { isQuickRun, seedCount } from "@coracle/testing";
import { loadBroken } from "@coracle/testing/broken";
import { describe, expect, it } from "vitest";
import { simulate } from "./support/migration-sim/world.ts";

const seeds = (count: number, first = 1): number[] => Array.from({ length: count }, (_, i) => first + i);

it("a simulated migration loses and doubles nothing, and copies anew only when it must", async () => {
  const reasons: string[] = [];
  for (const seed of seeds(seedCount(20))) reasons.push(...(await simulate(seed)));
  const expected = [/in a failover/, /repl-backlog-size/, /another replication ID/, /FLUSHALL/, /slot/, /interrupted/];
  if (!isQuickRun) expect(expected.filter((reason) => !reason.test(reasons.join()))).toEqual([]);
});

it("keys that are copied again lose and double nothing, and never cost the copy", async () => {
  for (const seed of seeds(seedCount(20)))
    await expect(simulate(seed, { hasRefusals: true })).resolves.toContain("first");
});

describe.skipIf(isQuickRun)("the simulation detects a follower that", () => {
  const DIFFERS = /differs|which is no command|malformed/;

  // Few seeds show some of the faults, so such a row says at which one to begin.
  it.each<[string, file: string, from: string, to: string, RegExp, number?]>([
    ["repeats a shard's last command", "replay", ") < commands.offset", ") <= commands.offset", DIFFERS, 10],
    ["forgets the selected database", "replay", "this.database = database", "this.database = 0", DIFFERS],
    ["adds to a half-copied key", "load-dump", "this.#resumeAt[shard] === this.#keys", "false", DIFFERS, 16],
    ["resumes at the highest position", "resume", "offset: lowest.offset", "offset: highest.offset", DIFFERS],
    ["trusts PSYNC after a failover", "resume", "Math.max(from.offset, highestOffset)", "from.offset", DIFFERS, 2],
    ["trusts its spool after another follower", "resume", "position.spool !== spool.id", "false", DIFFERS, 6],
    ["never uses its spool again", "resume", "spool?.copy === copy", "false", /without need/, 16],
    ["takes keys of another node's slots", "router", "this.#isSourceSlot[slot]", "true", DIFFERS, 120],
    ["flushes all for one node of a cluster", "router", "!this.#isWholeSource", "false", DIFFERS, 16],
    ["acknowledges what is only spooled", "stream", "0 : writer.lowest.offset", "0 : spool.label.offset", /too early/],
    ["stays with a former primary", "receiver", "#runId) this.disconnect()", "#runId) {}", /never caught up/],
    [
      "empties the first shard last",
      "follower",
      "shards.entries()",
      "[...shards.entries()].reverse()",
      /finished store/,
      49,
    ],
  ])("%s", async (_, file, from, to, finding, firstSeed = 1) => {
    const url = new URL("./support/migration-sim/world.ts", import.meta.url);
    const change = { file: `src/migration/follow/${file}.ts`, from, to };
    const broken = await loadBroken<{ simulate: typeof simulate }>(url, [change]);
    const runAll = async (): Promise<void> => {
      for (const seed of seeds(200, firstSeed)) await broken.simulate(seed);
    };
    await expect(runAll()).rejects.toThrow(finding);
  });

  it.each([
    [
      "copies a key before its offset",
      "follow/recopier",
      "await readKeys(ids)",
      "(await readKeys(ids)).map((d) => ({ ...d, point: this.#writer.lowest }))",
    ],
    ["forgets its marks in a restart", "follow/writer", "new Set(position.marked)", "new Set()"],
    ["does not mark a half-copied key", "keys/marks", "halfCopied = step.id", "halfCopied = undefined"],
    ["does not pass a mark on", "keys/marks", "of ids) marked.add(id)", "of []) marked.add(id)"],
    ["leaves marks in a swapped database", "keys/marks", 'name === "SWAPDB"', "false"],
  ])("%s", async (_, file, from, to) => {
    const url = new URL("./support/migration-sim/world.ts", import.meta.url);
    const broken = await loadBroken<{ simulate: typeof simulate }>(url, [
      { file: `src/migration/${file}.ts`, from, to },
    ]);
    const runAll = async (): Promise<void> => {
      for (const seed of seeds(200)) await broken.simulate(seed, { hasRefusals: true });
    };
    await expect(runAll()).rejects.toThrow(DIFFERS);
  });
});
