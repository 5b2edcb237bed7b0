/** Tests when a snapshot is written, and how it uses the disk meanwhile. */
import { spawnSync } from "node:child_process";
import { mkdtemp, rm } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { expect, it, onTestFinished } from "vitest";
import type { Core } from "../src/core/core.ts";
import { EMPTY_MEMBERSHIP } from "../src/core/membership.ts";
import { writeSnapshot } from "../src/driver/snapshot-file.ts";
import type { SnapshotStore } from "../src/driver/snapshot-store.ts";
import { Snapshotter } from "../src/driver/snapshotter.ts";
import { resolveSettings } from "../src/options.ts";
import { entry } from "./support/cores.ts";
import { idOf } from "./support/group.ts";
import { ListMachine } from "./support/machine.ts";

const LIMIT = 100;

/**
 * The indexes at which a member writes snapshots while it applies `count` entries. They depend on its random source.
 */
async function placesOf(random: () => number, count: number): Promise<number[]> {
  const stateMachine = new ListMachine();
  const places: number[] = [];
  const core = { termAt: () => 1, membershipAt: () => EMPTY_MEMBERSHIP, base: { index: count } } as unknown as Core;
  const store = {
    newest: undefined,
    write: async ({ index }: { index: number }) => places.push(index),
  } as unknown as SnapshotStore;
  const settings = resolveSettings({
    id: idOf(1),
    clusterId: "blue",
    dir: "/nowhere",
    stateMachine,
    limits: { snapshotEntries: LIMIT },
    random,
  });
  const snapshotter = new Snapshotter(core, store, settings, async () => {}, { neededAfter: Infinity });
  for (let index = 1; index <= count; index++) {
    const applied = [entry(index, 1)];
    stateMachine.apply(applied.map(({ index, term }) => ({ index, term, command: new Uint8Array() })));
    snapshotter.applied(applied);
    await new Promise(setImmediate);
  }
  await snapshotter.stop();
  return places;
}

it("members that apply the same entries write their snapshots at different times, none later than the limit", async () => {
  expect(await placesOf(() => 0, 250)).toEqual([100, 200]);
  expect(await placesOf(() => 0.5, 250)).toEqual([80, 160, 240]);
  const draws = [0.5, 0, 0.25];
  expect(await placesOf(() => draws.shift() ?? 0, 300)).toEqual([80, 180, 270]);
});

it("a large snapshot is synced incrementally while it is written", async () => {
  const chunk = Buffer.alloc(1 << 20);
  async function* chunks() {
    for (let i = 0; i < 20; i++) yield chunk;
  }
  let [unsynced, max] = [0, 0];
  const wrote = (bytes: number) => {
    unsynced += bytes;
    max = Math.max(max, unsynced);
  };
  const file = {
    appendFile: async (bytes: Buffer) => wrote(bytes.length),
    datasync: async () => {
      unsynced = 0;
    },
  };
  await writeSnapshot(file as never, { clusterId: "blue", index: 1, term: 1, membership: EMPTY_MEMBERSHIP }, chunks());
  expect(max).toBeLessThan(5 << 20);
});

it("a snapshot fails if only a part of its last write fits on the disk", async () => {
  const dir = await mkdtemp(join(tmpdir(), "short-write-"));
  onTestFinished(() => rm(dir, { recursive: true }));
  // 26 bytes come before the state, so 4 are left for the end mark, which needs 8.
  const program = `import { open } from "node:fs/promises";
    import { writeSnapshot } from "${new URL("../dist/driver/snapshot-file.js", import.meta.url)}";
    const { bytesWritten: limit } = await (await open("probe", "w")).write(Buffer.alloc(4096));
    await writeSnapshot(await open("snapshot", "w"), {}, [Buffer.alloc(limit - 30)]);`;
  const limited = ["-c", 'ulimit -f 1 && exec "$0" "$@"', process.execPath, "--input-type=module", "-e", program];
  expect(spawnSync("sh", limited, { cwd: dir, encoding: "utf8" }).stderr).toContain("EFBIG");
});
