/** Faults that last for some seconds, and so may meet a command. Only a swarm draws them. */
import { setTimeout as sleep } from "node:timers/promises";
import { messageOf } from "@coracle/base";
import type { Random } from "@coracle/sim";
import { withFault } from "./disks.ts";
import type { Life } from "./life.ts";
import type { Member } from "./site.ts";
import type { Argument, State, Step } from "./table.ts";

function membersNamed({ site }: Life, target: unknown): readonly Member[] {
  const running = site.members.filter(({ isRunning }) => isRunning);
  const isNamed = ({ name, shard }: Member) => name.endsWith(`-${target}`) || target === `shard${shard}`;
  return target === "all" ? running : running.filter(isNamed);
}

function drawTarget({ members, shards }: State, random: Random): Argument {
  if (shards > 1 && random.chance(0.5)) return `shard${random.int(shards)}`;
  return random.chance(0.3) ? "all" : random.int(members);
}

interface Weather {
  readonly kind: string;
  /** Default: one member, or sometimes a shard or all. */
  readonly on?: "agent" | "commands";
  readonly more?: object;
}

/** A command may stop them between the choice and the fault. */
function unlessPodsHaveEnded(error: unknown): void {
  if (!/was not injected: (None of .* runs|.* was deleted meanwhile)/.test(messageOf(error))) throw error;
}

const lasting = ({ kind, on, more }: Weather): Step => ({
  kind: "event",
  usage: on ? "SECONDS" : "SECONDS,TARGET",
  weight: 0,
  swarmWeight: 2,
  when: ({ isAgentAway }) => on !== "agent" || !isAgentAway,
  draw: (state, random) => [1 + Math.floor(20 * random.next() ** 2), ...(on ? [] : [drawTarget(state, random)])],
  async run(life, [seconds, target]) {
    const { site } = life;
    const pods = on === "agent" ? site.agents : on === "commands" ? undefined : membersNamed(life, target);
    const wait = () => sleep(1000 * Number(seconds), undefined, { signal: site.cluster.signal });
    if (pods?.length !== 0) await withFault(site, kind, pods, wait, more).catch(unlessPodsHaveEnded);
  },
});

export const WEATHER: Readonly<Record<string, Step>> = {
  "power-loss": { ...lasting({ kind: "power-loss", more: { afterMs: 500 } }), swarmWeight: 4 },
  partition: lasting({ kind: "partition", more: { keepApi: true } }),
  "agent-cut-off": lasting({ kind: "partition", on: "agent", more: { keepApi: true } }),
  pause: lasting({ kind: "pause" }),
  "slow-disk": lasting({ kind: "fsync-delay", more: { delayMs: 700 } }),
  "clock-ahead": lasting({ kind: "clock-skew", more: { offsetMs: 400 } }),
  "clock-behind": lasting({ kind: "clock-skew", more: { offsetMs: -400 } }),
  "api-errors": lasting({ kind: "api-error", more: { code: 503 } }),
  "api-silence": lasting({ kind: "api-lose-answer", more: { probability: 0.5 } }),
  "api-errors-for-all": lasting({
    kind: "api-error",
    on: "commands",
    more: { code: 503, probability: 0.2, userAgent: "coracle" },
  }),
  "slow-archive": lasting({ kind: "fsync-delay", on: "agent", more: { delayMs: 3000 } }),
  "failing-archive": lasting({ kind: "fsync-error", on: "agent" }),
};
