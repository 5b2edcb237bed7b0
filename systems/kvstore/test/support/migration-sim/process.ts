/** Runs the real follower in the simulated world. Once it is killed, nothing that it waits for ever comes. */
import assert from "node:assert";
import { createSerialQueue } from "@coracle/base/async";
import type { Random, Scheduler } from "@coracle/sim";
import { KvStoreError } from "../../../src/errors.ts";
import { Exclusions } from "../../../src/migration/exclusions.ts";
import type { Shard, Source } from "../../../src/migration/follow/environment.ts";
import type { FollowEvent } from "../../../src/migration/follow/events.ts";
import { Follower } from "../../../src/migration/follow/follower.ts";
import type { RedisAddress } from "../../../src/redis/connection.ts";
import { SpoolDisk } from "./disk.ts";
import type { Primary } from "./primary.ts";
import type { SimulatedShard } from "./shard.ts";

export type Folder = Map<string, SpoolDisk>;

export interface Surroundings {
  readonly random: Random;
  readonly scheduler: Scheduler;
  readonly primaries: readonly Primary[];
  readonly shards: readonly SimulatedShard[];
  onApplied(shard: SimulatedShard, stream: string): void;
  onAcknowledged(primary: Primary, offset: number): void;
  onEvent(event: FollowEvent): void;
  fail(finding: string): void;
}

export class FollowerProcess {
  outcome: string | undefined;
  readonly folder: Folder;
  readonly #world: Surroundings;

  constructor(world: Surroundings, folder: Folder) {
    this.#world = world;
    this.folder = folder;
    void this.#run();
  }

  kill(): void {
    this.outcome ??= "killed";
    for (const { log } of this.folder.values()) log.crash(this.#world.random);
  }

  async #run(): Promise<void> {
    const world = this.#world;
    const follower = new Follower({
      source: this.#source(),
      shards: world.shards.map((shard, i) => this.#clientOf(shard, i)),
      heartbeats: this.#clientOf(world.shards[0] as SimulatedShard, 0),
      keysOf: (name, args) => (name === "DEL" || name === "RPOPLPUSH" ? args : args.slice(0, 1)),
      exclusions: new Exclusions(),
      skipsUnsupported: false,
      openSpools: async (streams) =>
        streams.map((name) => this.#diskOf(name).open(this.#delay, world.random.pick([3, 500]))),
      openScanner: () => assert.fail("The source allows replication."),
      randomId: () => world.random.bits().toString(16),
      now: () => world.scheduler.now,
      pause: (ms, signal) => this.#pause(ms, signal),
      onEvent: (event) => world.onEvent(event),
    });
    this.outcome = await follower.run(new AbortController().signal).catch((error: unknown) => {
      if (!(error instanceof KvStoreError && error.code === "locked")) world.fail(`the follower stopped: ${error}`);
      return "replaced";
    });
  }

  #diskOf(stream: string): SpoolDisk {
    const disk = this.folder.get(stream) ?? new SpoolDisk();
    this.folder.set(stream, disk);
    return disk;
  }

  #pause(ms: number, signal?: AbortSignal): Promise<boolean> {
    return new Promise((resolve) => {
      const end = (): void => {
        signal?.removeEventListener("abort", end);
        if (!this.outcome) resolve(!signal?.aborted);
      };
      signal?.addEventListener("abort", end);
      this.#world.scheduler.after(signal?.aborted ? 0 : ms, end);
    });
  }

  readonly #delay = (): Promise<boolean> => this.#pause(this.#world.random.int(40));

  #source(): Source {
    const world = this.#world;
    const reach = async ({ host, port }: RedisAddress): Promise<Primary> => {
      await this.#delay();
      const found = world.primaries.find((primary) => primary.host === host && primary.port === port);
      return found ?? Promise.reject(new KvStoreError("connection", "It is gone."));
    };
    return {
      topology: async () => {
        const primaries = world.primaries.map(({ stream, slots, host, port }) => ({
          stream,
          slots,
          node: { host, port, tls: undefined, login: [] },
        }));
        await this.#delay();
        return { isCluster: primaries.length > 1, primaries, isResharding: false, nodes: [] };
      },
      history: async (node) => (await reach(node)).history,
      allowsReplication: async () => true,
      keysOf: async () => [],
      readKeys: async (node, ids) => {
        const primary = await reach(node);
        const dumps = [primary.dumpKeys(ids.slice(0, 1 + world.random.int(8)))];
        await this.#delay();
        return dumps;
      },
      connect: async (node, signal) => {
        const primary = await reach(node);
        return primary.connect(this.#delay, signal, (offset) => world.onAcknowledged(primary, offset));
      },
    };
  }

  /** A request may arrive even if its sender has died meanwhile. If the reply is lost, it is sent again. */
  #clientOf(shard: SimulatedShard, index: number): Shard {
    const { random, scheduler } = this.#world;
    const inOrder = createSerialQueue();
    const attempt = <T>(work: () => T): Promise<T> => {
      const travelMs = Math.max(shard.downUntil - scheduler.now, 0) + random.int(60);
      const arrival = new Promise<void>((arrive) => {
        scheduler.after(travelMs, () => (!this.outcome || random.chance(0.5)) && arrive());
      });
      return arrival.then(work).finally(this.#delay);
    };
    const call = <T>(work: () => T): Promise<T> =>
      inOrder(async () => {
        if (random.chance(0.05)) await attempt(work).catch(() => {});
        return attempt(work);
      });
    const limits = { nowMs: 0, keys: 0, maxWordBytes: 1e6, maxBatchBytes: 1e6, slots: undefined };
    return {
      shard: index,
      slots: shard.slots,
      status: () => call(() => ({ ...limits, record: shard.record })),
      restart: (id, newId) => call(() => shard.restart(id, newId)),
      note: (id, name, text) => call(() => shard.note(id, name, text)),
      apply: (id, batch) =>
        call(() => {
          shard.apply(id, batch);
          this.#world.onApplied(shard, batch.stream);
        }),
    };
  }
}
