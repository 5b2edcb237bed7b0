/**
 * Repairs a node's data folder while the node is stopped: waits for a peer that has the chain, and moves the damaged
 * files into quarantine. The node then syncs as a new one does, but with its sign state.
 */
import { statfs } from "node:fs/promises";
import { pause } from "@coracle/base/async";
import { type Damage, damageIn, type IntegrityProblem, type Quarantine } from "@coracle/base/integrity";
import { type Bft, type ChainSource, findSource, lastSignedHeight, type SourceQuery } from "@coracle/bft";
import type { Logger } from "@coracle/pod";
import { type ConsensusStart, consensusStartOf } from "../genesis/consensus-start.ts";
import type { Genesis } from "../genesis/types.ts";
import { checkKeys } from "../keys/node-keys.ts";
import { DIVERGED } from "./application.ts";
import type { NodePaths } from "./paths.ts";
import { planRepair, type RepairPlan, sourceKinds } from "./repair-plan.ts";
import { networkHeight } from "./sync-status.ts";

export interface RepairOptions {
  readonly paths: NodePaths;
  readonly genesis: Genesis;
  readonly quarantine: Quarantine;
  readonly network: Pick<SourceQuery, "nodeKey" | "peers" | "tls">;
  /** Whether the settings let this node do without old blocks. */
  readonly mayLoseHistory: boolean;
  readonly logger: Logger;
}

const POLL_MS = 250;
/** With less room than this, the files in quarantine make way for the new copy. */
const MIN_FREE_BYTES = 128 << 20;

const ADVICE = {
  operator:
    "Take a key from your backup. Never restore a sign state: if no other process has the validator's key, remove it",
  self: "It makes the file anew",
  peers:
    "It syncs anew once a peer has the chain, with all blocks unless statesync.enable or min-retain-blocks is set. If none has, restore a backup, or set IGNORE_DAMAGE=true to serve what is readable",
};

const NO_SOURCE =
  "Peers can't send the blocks from before the chain's restore. Take a backup, and restore it with --only and this pod's name, or set statesync.enable";

export class Repair {
  readonly #options: RepairOptions;
  readonly #start: ConsensusStart;
  /** What keeps the node from running. */
  #damage: Damage | undefined;
  #source: ChainSource | undefined;

  constructor(options: RepairOptions) {
    this.#options = options;
    this.#start = consensusStartOf(options.genesis);
    const { phase, damage } = options.quarantine;
    if (damage && phase !== "copying") this.report(damage);
  }

  get problem(): IntegrityProblem | undefined {
    const remedy = this.#damage && this.#remedyFor(this.#damage);
    if (this.#damage) return { ...this.#damage, state: "damaged", ...(remedy && { remedy }) };
    const { damage } = this.#options.quarantine;
    return damage && { ...damage, state: "repairing" };
  }

  /** Whether a node without blocks should look for a snapshot. */
  get wantsSnapshot(): boolean {
    const { quarantine, mayLoseHistory } = this.#options;
    return quarantine.phase === "copying" && mayLoseHistory && this.#source?.kind !== "blocks";
  }

  planFor({ file }: Damage): RepairPlan {
    return planRepair(file, this.#options.paths, this.#start);
  }

  /** Keeps the first damage until `prepare` has dealt with it. */
  report(damage: Damage): void {
    if (this.#damage) return;
    this.#damage = damage;
    const { quarantine, logger } = this.#options;
    const { from } = this.planFor(damage);
    const next = this.#remedyFor(damage) ?? ADVICE[from];
    logger.error("this node's data is damaged, so it neither votes nor serves", { ...damage, next });
    // Every start finds these two again, unless the operator has replaced the file or the program.
    if (from === "operator" || damage.problem === DIVERGED) return;
    quarantine
      .markDamaged(damage)
      .catch((error: unknown) => logger.warn("the damage could not be recorded", { error }));
  }

  /** Resolves once the node may open its files, which without an intact copy is never. Rejects when `signal` aborts. */
  async prepare(signal: AbortSignal): Promise<void> {
    const { quarantine, logger } = this.#options;
    const damage = this.#damage;
    if (!damage) return;
    const { from, names } = this.planFor(damage);
    // Damage that comes back at once must not keep the process busy.
    await pause(POLL_MS, signal);
    const height = await this.#untilSignerIsIntact(signal);
    if (from !== "operator") {
      if (from === "peers" && quarantine.phase !== "approved") await this.#untilSource(damage, height, signal);
      await quarantine.markDamaged(damage);
      await quarantine.approve();
      logger.warn("the damaged files are set aside", { folder: await quarantine.setAside(names), ...this.#source });
    }
    this.#damage = undefined;
  }

  /** Resolves once the opened node has the chain again. Rejects when `signal` aborts. */
  async catchUp(bft: Pick<Bft, "status">, signal: AbortSignal): Promise<void> {
    const { quarantine, paths } = this.#options;
    const { damage } = quarantine;
    if (!damage) return;
    const reached = await this.#reachedHeight();
    while (this.planFor(damage).from === "peers" && !signal.aborted) {
      const { height, peerHeights } = bft.status();
      const newest = networkHeight([...peerHeights.values()]);
      if (newest > 0 && height >= Math.max(reached, newest - 1)) break;
      const { bavail, bsize } = await statfs(paths.data);
      if (newest >= Math.max(1, reached) && bavail * bsize < MIN_FREE_BYTES) await quarantine.discard();
      await pause(POLL_MS, signal);
    }
    signal.throwIfAborted();
  }

  /** Call this when the node serves again. */
  async finish(): Promise<void> {
    const { quarantine, logger } = this.#options;
    const { damage } = quarantine;
    if (!damage) return;
    this.#source = undefined;
    await quarantine.finish();
    logger.warn("this node's data is repaired; check its disk", { ...damage });
  }

  /** Undefined if waiting may help. */
  #remedyFor(damage: Damage): string | undefined {
    const { from } = this.planFor(damage);
    if (from === "operator") return ADVICE.operator;
    const hasSource = sourceKinds(this.#start, this.#options.mayLoseHistory).length > 0;
    return from === "peers" && !hasSource ? NO_SOURCE : undefined;
  }

  /** A validator signs at a height only after it has the block before. */
  async #reachedHeight(): Promise<number> {
    return (await lastSignedHeight(this.#options.paths.signState, this.#options.genesis.chain_id)) - 1;
  }

  /** Waits for the operator while a key or the sign state is damaged. Resolves with `#reachedHeight`. */
  async #untilSignerIsIntact(signal: AbortSignal): Promise<number> {
    const first = this.#damage;
    for (; ; await pause(POLL_MS, signal)) {
      signal.throwIfAborted();
      try {
        await checkKeys(this.#options.paths);
        const height = await this.#reachedHeight();
        this.#damage = first;
        return height;
      } catch (error) {
        if (!damageIn(error)) throw error;
        this.#damage = damageIn(error);
      }
    }
  }

  async #untilSource({ problem }: Damage, height: number, signal: AbortSignal): Promise<void> {
    const { quarantine, network, genesis, mayLoseHistory, logger } = this.#options;
    const isFutile = problem === DIVERGED && quarantine.damage?.problem === DIVERGED && quarantine.phase === "copying";
    if (isFutile)
      logger.error("a new copy differs too, so no further one is made: run the version that the validators run");
    const kinds = isFutile ? [] : sourceKinds(this.#start, mayLoseHistory);
    const chain = { chainId: genesis.chain_id, initialHeight: this.#start.height };
    this.#source = await findSource({ ...network, genesis: chain, height, kinds }, signal);
  }
}
