import { pause } from "@coracle/base/async";
import { freeBytesOn, sizeOfFolder } from "@coracle/base/disk";
import {
  type Damage,
  DamageError,
  damageIn,
  type IntegrityProblem,
  type MemberDigest,
  type Pace,
  Quarantine,
} from "@coracle/base/integrity";
import { type IntegritySource, type Logger, privateFolder } from "@coracle/pod";
import { lockFolder } from "@coracle/wal";
import { MojaveError } from "../errors.ts";
import { chainDirIn, STORE_FOLDERS, scrubStores } from "../integrity/stores.ts";
import { type MojaveNode, type NodeOptions, openNode } from "./open.ts";
import { type Profile, readProfile, saveProfile } from "./profile.ts";

export interface NodeGuardOptions {
  readonly member: string;
  readonly dir: string;
  readonly ignoreDamage?: boolean | undefined;
  readonly logger: Logger;
}

/** Whether a source has the chain, from the block at this height on if one is given. Must not reject. */
export type HasSource = (oldest: number | undefined) => Promise<boolean>;

const POLL_MS = 1000;

export class NodeGuard implements IntegritySource {
  readonly quarantine: Quarantine;
  readonly #unlock: () => Promise<void>;
  readonly #options: NodeGuardOptions;
  readonly #damaged = new AbortController();
  #marked: Promise<void> | undefined;
  #node: MojaveNode | undefined;
  #isPruning = false;

  private constructor(options: NodeGuardOptions, quarantine: Quarantine, unlock: () => Promise<void>) {
    this.#options = options;
    this.quarantine = quarantine;
    this.#unlock = unlock;
  }

  /** Locks the folder. */
  static async create(options: NodeGuardOptions): Promise<NodeGuard> {
    await privateFolder(options.dir);
    const unlock = await lockFolder(options.dir);
    const quarantine = await Quarantine.open(options.dir);
    if (options.ignoreDamage && quarantine.phase === "damaged") await quarantine.clear();
    return new NodeGuard(options, quarantine, unlock);
  }

  /** Opens the node, after a repair has begun if it needs one. Until there is a source, it waits and moves nothing. */
  async open(
    options: Omit<NodeOptions, "dir" | "logger">,
    hasSource: HasSource,
    signal?: AbortSignal,
  ): Promise<MojaveNode> {
    const profile = await readProfile(this.#options.dir);
    this.#isPruning = Boolean(options.retainedBlocks);
    const attempt = async () => {
      await this.#beginRepair(profile, hasSource, signal);
      const inherited = this.quarantine.phase === "copying" ? profile : undefined;
      return openNode({ ...options, ...this.#options, inherited, onDamage: (damage) => this.onDamage(damage) });
    };
    this.#node = await attempt().catch(async (error: unknown) => {
      const damage = damageIn(error);
      if (!damage || this.#options.ignoreDamage) throw error;
      await this.quarantine.markDamaged(damage);
      return attempt();
    });
    return this.#node;
  }

  /** Runs until the signal aborts. Rejects once damage is found: the process must then stop. */
  async watch(isInSync: () => boolean, signal: AbortSignal): Promise<void> {
    const ended = AbortSignal.any([signal, this.#damaged.signal]);
    for (let isSaved = false; await pause(POLL_MS, ended);) {
      if (isSaved || !isInSync()) continue;
      if (this.quarantine.phase === "copying") {
        await this.quarantine.finish();
        this.#options.logger.warn("the data is repaired; its disk is suspect", { ...this.quarantine.lastRepair });
      }
      await this.#saveProfile();
      isSaved = true;
    }
    this.#damaged.signal.throwIfAborted();
  }

  /** Unlocks the folder, once any damage is recorded. Close the node first. */
  async stop(): Promise<void> {
    await this.#marked;
    await this.#unlock();
  }

  async check(pace: Pace): Promise<void> {
    if (!this.#node || this.#node.isSyncingAnew) throw new MojaveError("refused", "it has no chain yet");
    await this.#saveProfile();
    await scrubStores(this.#node.stores, pace);
  }

  onDamage(damage: Damage): void {
    const { logger, ignoreDamage } = this.#options;
    if (ignoreDamage) logger.error("going on with damaged data, because IGNORE_DAMAGE is set", { ...damage });
    // Damage that is met while the node opens makes `openNode` reject.
    if (ignoreDamage || !this.#node || this.#marked) return;
    logger.error("the data is damaged: stopping, to repair it at the next start", { ...damage });
    this.#marked = this.quarantine
      .markDamaged(damage)
      .catch((error: unknown) => logger.warn("the damage was not recorded", { error }));
    this.#damaged.abort(new DamageError(damage));
  }

  problem(): IntegrityProblem | undefined {
    const { phase, damage } = this.quarantine;
    if (damage) return { ...damage, state: phase === "damaged" ? "damaged" : "repairing" };
    if (!this.#node?.hasOtherBranch) return undefined;
    return { state: "diverged", file: chainDirIn(this.#options.dir), problem: "a source has another signed branch" };
  }

  digests(): readonly MemberDigest[] {
    return this.#node?.node.chain.digests(this.#options.member) ?? [];
  }

  async #saveProfile(): Promise<void> {
    const { dir, logger } = this.#options;
    if (!this.#node) return;
    await saveProfile(dir, this.#node.stores).catch((error: unknown) =>
      logger.warn("profile.json was not written", { error }),
    );
  }

  async #beginRepair({ oldest }: Profile, hasSource: HasSource, signal: AbortSignal | undefined): Promise<void> {
    const { dir, logger } = this.#options;
    if (this.quarantine.phase === "damaged") {
      // A node that is told to keep all blocks does not give them up for a source that has pruned them.
      const fromBlock = this.#isPruning ? undefined : oldest;
      logger.error("the data is damaged: waiting for a source to sync from", { ...this.quarantine.damage, fromBlock });
      for (; !(await hasSource(fromBlock)); await pause(POLL_MS, signal)) signal?.throwIfAborted();
      await this.quarantine.approve();
    }
    const folder = await this.quarantine.setAside(STORE_FOLDERS);
    if (folder === undefined) return;
    logger.warn("syncing anew", { damagedFiles: folder });
    if ((await freeBytesOn(dir)) > (await sizeOfFolder(folder))) return;
    if (await hasSource(oldest ?? 1)) await this.quarantine.discard();
    else logger.warn("the disk may fill up: the damaged files stay, because no source has their oldest blocks");
  }
}
