/**
 * The fault `reshard`: changes the number of shards under load, and then changes it back. While hash slots migrate, it
 * "attacks" (kills, pauses or partitions) the primary of the source, the target or the coordinating shard.
 *
 * Meanwhile all primaries are asked to increment the same counters. The results show whether a slot ever had two
 * owners, and how long writes paused in each handover, the move of a counter to another shard.
 */
import { randomUUID } from "node:crypto";
import { readShards, type ShardsReport, shardOfPod } from "@coracle/kube/shards";
import { DrillError, isDrillError } from "../errors.ts";
import { percentile } from "../percentile.ts";
import type { ShardsPlugin } from "../plugin.ts";
import { checkOwners, type Handover, type Increment } from "../shards/owners.ts";
import { scaleShards } from "../shards/scale-in-drill.ts";
import { partitionFaults } from "./partition.ts";
import { kill, pause } from "./process.ts";
import type { Fault, FaultInput } from "./types.ts";

const ATTACKS = { killed: kill, paused: pause, "cut off": partitionFaults.partition };
const ROLES = ["source", "target", "coordinator"] as const;

type Attack = { readonly role: (typeof ROLES)[number]; readonly verb: keyof typeof ATTACKS };

/** All nine pairs of attack and role, ordered so that each group of three has every role and every attack. */
const ATTACK_ORDER: readonly Attack[] = [0, 1, 2].flatMap((shift) =>
  ROLES.map((role, n) => ({ role, verb: Object.keys(ATTACKS)[(n + shift) % 3] as Attack["verb"] })),
);

/** Each attack restarts the slot migration, so without a limit it would never finish. */
const ATTACKS_PER_STEP = 3;
/** How long a shard's only member stays paused or cut off. */
const SOLE_MEMBER_HOLD_MS = 2000;

export const reshard: Fault = {
  endsTerm: false,
  summary:
    "more shards, fewer, then as many as before, while the primaries that move slots are killed, paused and cut off",
  async inject(input) {
    const { shards: plugin } = input.plugin;
    if (!plugin) throw new DrillError("impossible", "this system has no shards");
    const report = await readShards(input.context.kube, plugin.rule, input.pods());
    // A drill must not create the first shard: clients would then need the Redis Cluster protocol.
    if (!report?.layout)
      throw new DrillError("impossible", "there are no shards yet. Begin with: coracle scale SYSTEM --shards 1");
    const before = report.layout.shards;
    const steps = [...(input.shardCounts ?? [before + 3, before + 1]), before];
    if (steps.some((count) => count > plugin.rule.maxShards))
      throw new DrillError("impossible", `there can be at most ${plugin.rule.maxShards} shards`);
    const run = new Resharding(input, plugin);
    return {
      how: `${before} to ${steps.join(" to ")} shards`,
      completed: () => run.runSteps(steps),
      findings: () => run.findings(),
    };
  },
};

class Resharding {
  readonly #input: FaultInput;
  readonly #plugin: ShardsPlugin;
  readonly #increments: Increment[] = [];
  /** The attacks that are still to come, the next first. */
  readonly #queue = [...ATTACK_ORDER];
  readonly #finishedAttacks: (Attack & Handover)[] = [];
  #lostKeys: string | undefined;

  constructor(input: FaultInput, plugin: ShardsPlugin) {
    this.#input = input;
    this.#plugin = plugin;
  }

  async runSteps(steps: readonly number[]): Promise<void> {
    const { context, plugin, pods, wait, log } = this.#input;
    const prefix = `drill:reshard:${randomUUID().slice(0, 8)}:`;
    log("writing keys, so that moves take time");
    const verifyAndDeleteKeys = await this.#plugin.fill(context.access, prefix);
    const stopCounting = this.#plugin.count(context.access, prefix, (item) => this.#increments.push(item));
    try {
      for (const shards of steps) await this.#scaleUnderAttack(shards);
    } catch (error) {
      log(`the number of shards is not as before. To set it: coracle scale SYSTEM --shards ${steps.at(-1)}`);
      throw error;
    } finally {
      await stopCounting();
    }
    // If the last attack came after the last migration, nothing has waited for its victim to recover yet.
    await wait(() => plugin.unsettled(context.access, pods().length));
    this.#lostKeys = await verifyAndDeleteKeys();
  }

  findings() {
    const { broken, handovers } = checkOwners(this.#increments);
    const overlapsAttack = ({ from, to }: Handover) =>
      this.#finishedAttacks.some((attack) => attack.from < to && attack.to > from);
    const counters = new Set(this.#increments.map(({ key }) => key)).size;
    const attacks = this.#finishedAttacks.map(({ role, verb }) => `${role} ${verb}`).join(", ");
    const medianMs = percentile(
      this.#increments.map(({ calledAt, returnedAt }) => returnedAt - calledAt),
      0.5,
    );
    const noHandoverProblems = handovers.length === 0 ? ["No counter was seen to change its shard."] : [];
    return {
      broken: [...broken, ...noHandoverProblems, ...(this.#lostKeys === undefined ? [] : [this.#lostKeys])],
      ...(attacks === "" && { untried: "attacks while slots move" }),
      notes: [
        `While slots moved: ${attacks || "no attack came in time"}.`,
        `Owners: all primaries were asked to count in ${counters} slots; ${this.#increments.length} increments, ${broken.length} contradictions.`,
        `An increment usually took ${Math.round(medianMs)} ms. Each pause below includes two of them.`,
        pausesText(
          "without an attack",
          handovers.filter((item) => !overlapsAttack(item)),
        ),
        pausesText("during an attack", handovers.filter(overlapsAttack)),
      ].filter((note) => note !== undefined),
    };
  }

  async #scaleUnderAttack(shards: number): Promise<void> {
    const { context, pods, wait, log } = this.#input;
    log(`setting the number of shards to ${shards}`);
    let isScaled = false;
    const scaling = scaleShards({ ...context, pods, wait }, this.#plugin.rule, { shards }).finally(() => {
      isScaled = true;
    });
    const attacking = async (): Promise<void> => {
      for (let attacksLeft = ATTACKS_PER_STEP; attacksLeft > 0 && !isScaled; attacksLeft--)
        await this.#attackNext(() => isScaled);
    };
    // Wait for both even if one fails, since only `attacking` heals the attack that is in force.
    for (const result of await Promise.allSettled([scaling, attacking()]))
      if (result.status === "rejected") throw result.reason;
  }

  async #attackNext(isScaled: () => boolean): Promise<void> {
    let chosen: ReturnType<typeof chooseAttack>;
    await this.#input.wait(async () => {
      const report = isScaled() ? undefined : await this.#coordinatorReport();
      chosen = report && chooseAttack(this.#queue, report);
      return chosen || isScaled() ? undefined : "slots to move";
    });
    if (!chosen) return;
    this.#queue.push(...this.#queue.splice(this.#queue.indexOf(chosen.attack), 1));
    await this.#attack(chosen).catch((error: unknown) => {
      if (!isDrillError(error, "impossible")) throw error;
      this.#input.log(`left out: ${error.message}`);
    });
  }

  async #attack({ attack, shard, primary, isAlone }: AttackTarget): Promise<void> {
    const { context, pods, holdMs, wait, log } = this.#input;
    const leader = context.access.members().find(({ name }) => name === primary);
    const pod = pods().find(({ metadata }) => metadata?.name === primary);
    if (!leader || !pod) return;
    const from = performance.now();
    const { heal } = await ATTACKS[attack.verb].inject({ ...this.#input, leader, pod });
    log(`${attack.role} ${attack.verb}: ${primary}`);
    const until = performance.now() + (isAlone ? SOLE_MEMBER_HOLD_MS : holdMs);
    const hasSuccessor = (): boolean =>
      pods().some((pod) => {
        const { name, labels = {} } = pod.metadata ?? {};
        return name !== primary && shardOfPod(pod) === shard && ["master", "idle"].includes(labels.role ?? "");
      });
    try {
      await wait(() => (hasSuccessor() || performance.now() > until ? undefined : `a successor of ${primary}`));
    } finally {
      await heal?.();
      this.#finishedAttacks.push({ ...attack, from, to: performance.now() });
    }
  }

  async #coordinatorReport(): Promise<ShardsReport | undefined> {
    const report = await readShards(this.#input.context.kube, this.#plugin.rule, this.#input.pods());
    return report?.isCoordinator ? report : undefined;
  }
}

interface AttackTarget {
  readonly attack: Attack;
  readonly shard: number;
  readonly primary: string;
  readonly isAlone: boolean;
}

/** The first queued attack whose victim shard has a role in a running migration, and has all its members ready. */
export function chooseAttack(
  queue: readonly Attack[],
  { moves, shards, layout }: ShardsReport,
): AttackTarget | undefined {
  for (const attack of queue)
    for (const { from, to } of moves) {
      const shard = { source: from, target: to, coordinator: 0 }[attack.role];
      const { primary, readyMembers } = shards.find((item) => item.shard === shard) ?? {};
      if (primary && readyMembers === layout?.membersPerShard)
        return { attack, shard, primary, isAlone: readyMembers === 1 };
    }
  return undefined;
}

function pausesText(when: string, handovers: readonly Handover[]): string | undefined {
  if (handovers.length === 0) return undefined;
  const pauses = handovers.map(({ from, to }) => Math.round(to - from));
  return `Writes to a moving slot paused, ${when} (${pauses.length} times): median at most ${percentile(pauses, 0.5)} ms, longest ${Math.max(...pauses)} ms.`;
}
