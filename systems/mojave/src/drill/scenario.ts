/** The common part of all scenarios: something fails while payments go on, and then everything must work again. */
import { DrillError, type Scenario, type ScenarioSite, type ScenarioVerdict } from "@coracle/drill";
import { judge, recovered } from "./check.ts";
import type { Leader, Member } from "./members.ts";
import type { Observation } from "./observation.ts";

export interface Scene {
  readonly site: ScenarioSite;
  readonly watch: Observation;
  /** The leader before the fault. */
  readonly leader: Member & Omit<Leader, "name">;
}

/** Causes the fault. When this resolves, the fault is over and healed. */
export type Act = (scene: Scene) => Promise<Partial<ScenarioVerdict> | undefined>;

export const scenario = (summary: string, act: Act): Scenario<Observation> => ({
  summary,
  async run(site, watch) {
    const { members, chronicle } = watch;
    await watch.transfers.send();
    const leader = await findLeader(site, watch);
    const size = { sequencers: members.sequencers.length, nodes: members.nodes.length };
    const begun = performance.now();
    const height = chronicle.height;
    const seen = await act({ site, watch, leader });
    const recoveredMs = await recovered(site, watch, size);
    const next = chronicle.at(height + 1)?.seenAt ?? performance.now();
    const pause = chronicle.longestPause(begun, performance.now());
    const verdict = await judge(site, watch);
    const now = await members.leader();
    site.say(`the longest pause between blocks was ${seconds(pause)}`);
    return {
      facts: {
        leader: now?.name === leader.name ? leader.name : `${now?.name} in place of ${leader.name}`,
        ...seen?.facts,
        "next block": `${seconds(next - begun)} after the fault`,
        "longest pause between blocks": seconds(pause),
        "all in sync again": `${seconds(recoveredMs)} after it was over`,
        ...verdict.facts,
      },
      broken: [...(seen?.broken ?? []), ...verdict.broken],
    };
  },
});

async function findLeader(site: ScenarioSite, { members }: Observation): Promise<Scene["leader"]> {
  await members.refresh();
  await site.waitFor("somebody to lead", async () => (await members.leader()) !== undefined);
  const lease = await members.leader();
  const member = members.sequencers.find(({ name }) => name === lease?.name);
  if (!lease || !member)
    throw new DrillError("not-settled", lease ? `${lease.name} leads, but is not a sequencer.` : "Nobody leads.");
  return { ...member, epoch: lease.epoch, leaseMs: lease.leaseMs };
}

const seconds = (ms: number): string => `${(ms / 1000).toFixed(1)} s`;
