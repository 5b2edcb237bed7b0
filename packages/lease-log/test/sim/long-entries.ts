/** The driver's own applier on a simulated node, where every fifth write is long, and the others take some time. */
import type { Random } from "@coracle/sim";
import type { CoreConfig } from "../../src/core/types.ts";
import { Applier } from "../../src/driver/applier.ts";
import type { Settings } from "../../src/driver/settings.ts";
import type { Entry } from "../../src/index.ts";
import type { SimNode } from "./node.ts";

const LONG = Buffer.of(1);
const SHORT = Buffer.of(0);
/** Each entry counts as one byte. */
const CACHE_BYTES = 30;
/** The share of preparations that hang until the state machine gives them up. */
const HANGS = 0.05;
/** The share of entries before which the state machine waits for its disk. */
const DISK_WAITS = 0.03;

interface Hooks {
  applyTo(index: number): void;
  onBroken(what: string): void;
  after(ms: number, task: () => void): () => void;
}

export function applierWithLongEntries(node: SimNode, { timing }: CoreConfig, random: Random, hooks: Hooks): Applier {
  const { log } = node.disk;
  const entries = (from: number, to: number): Entry[] =>
    Array.from({ length: Math.max(0, to - from + 1) }, (_, i) => {
      const rec = log.at(from + i);
      if (!rec || rec.isBase) throw new RangeError(`${node.id} lacks entry ${from + i} that it should apply`);
      return { epoch: rec.epoch, index: from + i, command: rec.command && rec.command.id % 5 === 0 ? LONG : SHORT };
    });
  let cancel = (): void => {};
  // A promise would settle outside of the simulated time.
  const prepare = () => ({
    // biome-ignore lint/suspicious/noThenProperty: the applier takes it for a promise
    then: (settle: () => void) => {
      if (node.core.isLeading) hooks.onBroken("leads, and waits for a preparation");
      const stop = hooks.after(random.chance(HANGS) ? timing.maxBusyMs : random.between(10, 2000), settle);
      cancel = () => {
        stop();
        cancel = () => {};
        hooks.after(1, settle);
      };
    },
  });
  // biome-ignore lint/suspicious/noThenProperty: as above
  const written = { then: (settle: () => void) => hooks.after(random.between(1, 200), settle) };
  // The simulated time stands still within a step, so the applier's clock runs ahead of it.
  let workedMs = 0;
  const apply = (some: readonly Entry[], mayGoOn = () => true): void => {
    for (const { index } of some) {
      hooks.applyTo(index);
      workedMs += random.between(0, 12);
      if (!mayGoOn()) return;
    }
  };
  const settings = {
    timing,
    clock: { now: () => node.clock.now() + workedMs },
    limits: { cacheBytes: CACHE_BYTES },
    metrics: {},
    longEntries: { isLong: (command: Uint8Array) => command === LONG, prepare, cancel: () => cancel() },
    stateMachine: {
      applied: () => node.applied,
      apply,
      backpressure: () => (random.chance(DISK_WAITS) ? written : undefined),
    },
  };
  const storage = { cache: { entries }, bytesAfter: (index: number) => log.lastIndex - index };
  const proposals = { answer: () => ({ count: 0, oldestAt: 0 }) };
  const resumeLater = () => hooks.after(10, () => node.submit({ type: "resume" }));
  return new Applier(node.core, storage as never, proposals, settings as unknown as Settings, resumeLater);
}
