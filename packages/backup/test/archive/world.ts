/** Real agents on a manual clock. */
import { setImmediate } from "node:timers/promises";
import { silentLogger } from "@coracle/pod";
import { ManualClock } from "@coracle/testing";
import { Archiver } from "../../src/agent/archiver.ts";
import { Tally } from "../../src/agent/status.ts";
import type { AgentContext } from "../../src/agent/steps.ts";
import { type ArchiveOptions, fetchBackup, listBackups } from "../../src/archive.ts";
import { openScratch } from "../../src/scratch.ts";
import { parseSchedule } from "../../src/settings.ts";
import { DAY_MS } from "../../src/units.ts";
import { type Gate, memoryDestination, readRebuilt, ToyStore } from "./toy.ts";

const daily = parseSchedule("0 3 * * *", 0);

export const HOME = { cluster: "one", namespace: "production", installation: "toy" };

export const every = (periodMs: number) => ({
  text: "test",
  periodMs,
  nextAfter: (timeMs: number) => timeMs - (timeMs % periodMs) + periodMs,
});

class ImmutableObjects extends Map<string, Buffer> {
  readonly changed: string[] = [];

  override set(key: string, bytes: Buffer) {
    if (this.get(key)?.equals(bytes) === false) this.changed.push(key);
    return super.set(key, bytes);
  }
}

export class World {
  readonly clock = new ManualClock();
  /** How wrong the wall clock is, for members and agents alike. */
  skewMs = 0;
  readonly now = () => this.clock.wallMs() + this.skewMs;
  readonly store: ToyStore;
  readonly objects = new ImmutableObjects();
  /** For readers: it has no faults. */
  readonly destination = memoryDestination(this.objects);
  gate: Gate = async (_, run) => run();
  #ids = 0;

  constructor(shards = 1) {
    this.store = new ToyStore(this.now, shards);
  }

  /** After `kill`, requests that are under way still arrive. */
  start(options: Partial<AgentContext> = {}) {
    let isDead = false;
    const archiver = new Archiver({
      system: "toy",
      location: HOME,
      source: this.store.source(),
      destination: memoryDestination(this.objects, (request, run) =>
        isDead ? new Promise(() => undefined) : this.gate(request, run),
      ),
      runtime: {
        wallMs: this.now,
        after: (ms, callback) => this.clock.after(ms, () => isDead || callback()),
        newId: () => (Math.imul(++this.#ids, 0x9e3779b1) >>> 0).toString(16).padStart(12, "0"),
      },
      recipients: [],
      schedule: daily,
      retentionMs: 7 * DAY_MS,
      intervalMs: 1000,
      logger: silentLogger,
      tally: new Tally(silentLogger),
      onUploaded: () => undefined,
      ...options,
    });
    const kill = () => {
      isDead = true;
    };
    return Object.assign(archiver, { kill });
  }

  async run(ms: number) {
    for (let leftMs: number | undefined = ms; leftMs !== undefined; leftMs = this.clock.step(leftMs))
      await setImmediate();
  }

  /** Writes a value each second, and returns the last one's time. */
  async write(values: Iterable<string>, shard = 0) {
    for (const value of values) {
      await this.run(500);
      this.store.write(value, shard);
      await this.run(500);
    }
    return this.now() - 500;
  }

  keys(pattern: RegExp) {
    return [...this.objects.keys()].filter((key) => pattern.test(key));
  }

  async listing(store = this.store.id) {
    return (await listBackups("toy", { destination: this.destination, store })).stores[0];
  }

  /** The values of all shards, such as "abc|x". */
  async restore(options: Partial<ArchiveOptions> = {}) {
    await using target = await openScratch({});
    await fetchBackup(this.store.system, { destination: this.destination, folder: target.scratch, ...options });
    return Object.values<string[]>(await readRebuilt(target.scratch))
      .map((values) => values.join(""))
      .join("|");
  }
}
