/**
 * Chooses the kinds of steps that one seed draws. Pure.
 *
 * Faults sit where two features meet, and most need the same feature two or three times. So a seed takes two topics, or
 * one, and leaves out some of their steps too.
 */
import type { Random } from "@coracle/sim";
import { MOVES } from "./moves.ts";
import { STEPS, type State, type Step } from "./table.ts";
import { WEATHER } from "./weather.ts";

interface Topic {
  readonly weight: number;
  readonly steps: readonly string[];
}

const topic = (weight: number, names: string): Topic => ({ weight, steps: names.split(" ") });

export const TOPICS: Readonly<Record<string, Topic>> = {
  members: topic(2, "failover switchover rollout members reshard replace-disk"),
  volumes: topic(4, "snapshot old-one empty-one copy-one old-all swap-all empty-all empty-most"),
  shards: topic(4, "snapshot reshard old-shard empty-shard"),
  damage: topic(1, "bad-entry bit-flip compact replace-disk"),
  restores: topic(2, "backup-file restore-file restore-time restore-newest undo reinstall"),
  agent: topic(1, "backup verify-archive kill-agent agent-off rotate-key"),
  weather: { weight: 1, steps: Object.keys(WEATHER) },
  standby: { weight: 2, steps: [...Object.keys(MOVES), "reinstall"] },
};

/** Its multiples spread evenly, so a few seeds in a row have all topics. */
const GOLDEN_RATIO = (Math.sqrt(5) - 1) / 2;

export const swarmWeightOf = ({ weight = 1, swarmWeight = weight }: Step): number => swarmWeight;

export function drawSwarm(store: State["store"], seed: number, random: Random): NonNullable<State["weights"]> {
  const lots = Object.entries(TOPICS)
    .filter(([name]) => name !== "shards" || store.name === "kvstore")
    .flatMap(([, each]) => Array<Topic>(each.weight).fill(each));
  const share = random.between(0.5, 0.9);
  const first = lots[Math.floor(((seed * GOLDEN_RATIO) % 1) * lots.length)] as Topic;
  const drawn = [first, random.pick(lots)].flatMap(({ steps }) => steps.filter(() => random.chance(share)));
  const names = drawn.flatMap((name) => [name, ...(STEPS[name]?.needs ?? [])]);
  return Object.fromEntries(
    Object.entries(STEPS).map(([name, step]) => [name, names.includes(name) ? swarmWeightOf(step) : 0]),
  );
}
