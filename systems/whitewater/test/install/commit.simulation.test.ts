/**
 * Three real stores on one log commit their copies. Between any two steps, a member may crash, lose its disk or get an
 * earlier one back, another may lead, and a client may write. `SIM_SEED=n` replays a seed.
 */
import { Readable } from "node:stream";
import { Random } from "@coracle/sim";
import { seedCount } from "@coracle/testing";
import { expect, test } from "vitest";
import { LocalRestore } from "../../src/install/commit.ts";
import { emptyMetadata } from "../../src/store/backup-restore.ts";
import { Keyspace } from "../../src/store/keyspace.ts";
import { createStore } from "../../src/store/store.ts";
import { localKv, localRaft } from "../kv/local-raft.ts";

const IDS = ["a", "b", "c"];
const NO_SNAPSHOT = { index: 0, chunks: [] };
const CRASH = new Error("crashed");

async function load() {
  const keys = new Keyspace();
  keys.load({ key: "backup", value: Buffer.of(1), lease: 0n, createRevision: 2, modRevision: 2, version: 1 });
  return { keys, rowCount: 1, metadata: { ...emptyMetadata, totals: { revision: 9 } } };
}

class Group {
  readonly log = [];
  readonly members = new Map();
  /** Each member's snapshots. Its log begins after the last. */
  readonly disks = new Map(IDS.map((id) => [id, [NO_SNAPSHOT]]));
  leader = "a";
  crashes = () => false;

  /** Like Raft, it sends the leader's snapshot to a member whose log ends before that. */
  async boot(id: string, returned?: typeof NO_SNAPSHOT) {
    const [disk, leaders] = [this.disks.get(id), this.disks.get(this.leader).at(-1)];
    if (returned) disk.push(returned.index < leaders.index ? leaders : returned);
    const store = createStore();
    if (disk.at(-1).index > 0) await store.restore(disk.at(-1).index, Readable.from(disk.at(-1).chunks));
    const catchUp = async () => (await store.apply(this.log.slice(store.applied()))).at(-1);
    const local = localRaft(store).raft;
    const propose = (command) => {
      this.log.push({ index: this.log.length + 1, term: 1, command });
      return catchUp();
    };
    const { kv } = localKv({ store, raft: { ...local, propose, readBarrier: catchUp } });
    const raft = {
      status: () => ({
        id,
        role: id === this.leader ? "leader" : "follower",
        firstIndex: disk.at(-1).index + 1,
        members: IDS.map((id) => ({ id })),
      }),
      readBarrier: catchUp,
      request: async (other) => Buffer.from(this.members.get(other).restore.prepared),
      compactLog: this.#mayCrash(async () => {
        const chunks = [];
        for await (const chunk of store.snapshot().chunks) chunks.push(Buffer.from(chunk));
        disk.push({ index: store.applied(), chunks });
      }),
    };
    const restores = { begin: this.#mayCrash(kv.restores.begin), finish: this.#mayCrash(kv.restores.finish) };
    this.members.set(id, { store, kv, catchUp, restore: new LocalRestore({ raft, store, restores }) });
  }

  async advance(id: string) {
    try {
      await this.members.get(id).restore.advance("job", load);
    } catch (error) {
      if (error === CRASH) await this.boot(id);
      else if (error.code !== "not-empty") throw error;
    }
  }

  #mayCrash(step) {
    return async (...args) => {
      if (this.crashes()) throw CRASH;
      await step(...args);
      if (this.crashes()) throw CRASH;
    };
  }
}

const { SIM_SEED } = process.env;
const seeds = SIM_SEED ? [Number(SIM_SEED)] : [...Array(seedCount(200)).keys()];

test.each(seeds)("all members have every write, and the backup unless one came first (SIM_SEED=%i)", async (seed) => {
  const [random, group] = [new Random(seed), new Group()];
  for (const id of IDS) await group.boot(id);
  group.crashes = () => random.chance(0.15);
  let [writes, isWrittenFirst] = [0, false];
  for (let step = 0; step < 40; step++) {
    const id = random.pick(IDS);
    const { kv, store } = group.members.get(id);
    if (random.chance(0.6)) await group.advance(id);
    else if (random.chance(0.3)) await group.boot(id);
    else if (random.chance(0.4)) group.leader = id;
    else if (id !== group.leader) await group.boot(id, random.pick(group.disks.get(id)));
    else {
      await kv.put({ key: `write ${writes++}` });
      isWrittenFirst ||= store.lastRestoreId !== "job";
    }
  }
  group.crashes = () => false;
  for (const id of [...IDS, ...IDS]) await group.advance(id);
  for (const { store, catchUp } of group.members.values()) {
    await catchUp();
    expect(store.liveKeys).toBe(writes + (isWrittenFirst ? 0 : 1));
  }
});
