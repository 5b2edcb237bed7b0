/** The driver's own applier on a simulated node, where every fifth write is long. */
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

interface Hooks {
  applyTo(index: number): void;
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
      const stop = hooks.after(random.chance(HANGS) ? timing.maxBusyMs : random.between(10, 2000), settle);
      cancel = () => {
        stop();
        cancel = () => {};
        hooks.after(1, settle);
      };
    },
  });
  const settings = {
    timing,
    clock: node.clock,
    limits: { cacheBytes: CACHE_BYTES },
    metrics: {},
    longEntries: { isLong: (command: Uint8Array) => command === LONG, prepare, cancel: () => cancel() },
    stateMachine: {
      applied: () => node.applied,
      apply: (some: readonly Entry[]) => hooks.applyTo(some.at(-1)?.index ?? 0),
    },
  };
  const storage = { cache: { entries }, bytesAfter: (index: number) => log.lastIndex - index };
  const proposals = { answer: () => ({ count: 0, oldestAt: 0 }) };
  const wake = () => node.submit({ type: "tick" });
  return new Applier(node.core, storage as never, proposals, settings as unknown as Settings, wake);
}
