/**
 * Runs a node, stops it when its data is damaged, and starts it again once that is repaired.
 *
 * What a peer claims does not show that it can serve the whole chain. So the chain is first fetched and validated in a
 * folder of its own, by a node that neither mines nor answers clients. The damaged database stays where it is until the
 * new one has at least as much work. No peer has the wallets, so they are never moved.
 */

import { once } from "node:events";
import { join, resolve, sep } from "node:path";
import { codeOf } from "@coracle/base";
import { pause } from "@coracle/base/async";
import {
  type Damage,
  damageIn,
  type IntegrityProblem,
  type MemberDigest,
  type Pace,
  Quarantine,
} from "@coracle/base/integrity";
import { type IntegritySource, privateFolder, type Witness } from "@coracle/pod";
import { lockFolder } from "@coracle/wal";
import { closedError, damagedFileError, lockedError } from "../chain/errors.ts";
import { openDatabase } from "../chain/store/database.ts";
import type { Chain } from "../chain/types.ts";
import { FILTERS_FOLDER } from "../indexes/open-filters.ts";
import { readOwnWallets } from "../wallet/file/store.ts";
import { WalletError } from "../wallet-error.ts";
import { type HostPort, hostPort, nodesToDial } from "./addresses.ts";
import { CleanupStack } from "./cleanup-stack.ts";
import { type BlockchainNode, checkDatabases, openNode, openReplacement } from "./open-node.ts";
import { chainFolderOf, type NodeData, nodeDir, type OpenNodeOptions } from "./options.ts";
import { type CountedRun, countRun } from "./repair/crash-loop.ts";
import { keepLastTip, type LastTip, readLastTip } from "./repair/last-tip.ts";
import { probedAddresses, webAddresses, whileAnsweringProbes } from "./repair/probe-server.ts";
import { repairProgress } from "./repair/progress.ts";
import { discardReplacement, installReplacement, replacementDir } from "./repair/replacement.ts";

const POLL_MS = 100;
const RETRY_MS = 2_000;
/** A repair counts as under way for this long after its last progress. */
const STALLED_MS = 10_000;
const LACKS_DATA = "This node lacks data, and serves nobody yet. Its log says more.";
const NOT_SERVING = "This node's data is damaged. Its log says more.";

export interface SupervisorOptions extends OpenNodeOptions {
  /** Called for each node that starts to serve. The returned function is called before that node stops. */
  readonly onServing: (node: BlockchainNode) => () => void;
  /** Whether a damaged node that knows of no peer waits for one to connect, instead of failing. */
  readonly waitsForPeers: boolean;
  readonly witness?: Pick<Witness, "whyClosed" | "untilOpen">;
}

export class NodeSupervisor implements IntegritySource {
  readonly quarantine: Quarantine;
  readonly #options: SupervisorOptions;
  readonly #dir: string;
  readonly #unlock: () => Promise<void>;
  readonly #stopping = new AbortController();
  /** Aborted when the present node must stop. */
  #serving = new AbortController();
  #node: BlockchainNode | undefined;
  /** Set before `#node`, while that still waits for the witness. */
  #data: NodeData | undefined;
  #opening: Promise<void> | undefined;
  #cleanup: CleanupStack | undefined;
  #running: Promise<void> | undefined;
  #countedRun: CountedRun | undefined;
  #walletDamage: Damage | undefined;
  #fetchedAtMs = Number.NEGATIVE_INFINITY;
  /** What the node knew when it stopped. A bad disk may have refused the note, and no setting names added peers. */
  #last: { readonly tip?: LastTip; readonly peers: readonly HostPort[] } = { peers: [] };

  private constructor(options: SupervisorOptions, quarantine: Quarantine, unlock: () => Promise<void>) {
    this.#options = options;
    this.#dir = nodeDir(options);
    this.quarantine = quarantine;
    this.#unlock = unlock;
  }

  /** Locks the node's folder until `stop`. Rejects with `locked`. */
  static async open(options: SupervisorOptions): Promise<NodeSupervisor> {
    const dir = nodeDir(options);
    await privateFolder(dir);
    const unlock = await lockFolder(dir).catch((error: unknown) => {
      throw codeOf(error) === "locked" ? lockedError(join(dir, chainFolderOf(options)), error) : error;
    });
    return new NodeSupervisor(options, await Quarantine.open(dir), unlock);
  }

  /** Undefined while it does not serve. */
  get node(): BlockchainNode | undefined {
    return this.#serving.signal.aborted ? undefined : this.#node;
  }

  /** Undefined while it is not open. */
  get chain(): Chain | undefined {
    return this.#openData?.chain;
  }

  get #openData(): NodeData | undefined {
    return this.#serving.signal.aborted ? undefined : (this.#data ?? this.#node);
  }

  /**
   * Resolves once the node serves, waits for data that it lacks, or has damage that `run` will deal with. If it rejects,
   * nothing is left open.
   */
  async start(): Promise<void> {
    try {
      this.#countedRun = await countRun(this.#dir);
      if (!this.#options.settings.ignoreDamage)
        await this.#checkIfSuspect().catch((error: unknown) => this.#onOpenError(error));
      await new Promise<void>((onWaiting, onFailed) => {
        this.#opening = this.#openNode(onWaiting);
        this.#opening.then(onWaiting, onFailed);
      });
      this.#requireRepairable();
    } catch (error) {
      await this.stop();
      throw error;
    }
  }

  /** Call this after `start`. Resolves after `stop`, and rejects if the node can't go on. */
  run(): Promise<void> {
    this.#running ??= this.#run();
    return this.#running;
  }

  async stop(): Promise<void> {
    this.#stopping.abort();
    this.#serving.abort();
    await this.#opening?.catch(() => undefined);
    await this.#running?.catch(() => undefined);
    await this.#closeNode();
    await this.#countedRun?.end();
    await this.#unlock();
  }

  /** Also checks a node that waits for data that it lacks, which may take days. */
  async check(pace: Pace): Promise<void> {
    const [data, quarantine] = [this.#openData, this.quarantine];
    if (!data) throw closedError();
    const rewritten = await data.wallets.scrub();
    if (rewritten)
      this.#options.logger.error("the wallet file was damaged, and is written anew from memory", { ...rewritten });
    // Both take effect at once, so damage to the chain can't come between them and be counted as repaired.
    if (rewritten && !quarantine.phase) await Promise.all([quarantine.markDamaged(rewritten), quarantine.finish()]);
    await data.scrub(async (progress) => {
      await pace(progress);
      if (data !== this.#openData) throw closedError();
    });
  }

  onDamage(damage: Damage): void {
    const { settings, logger } = this.#options;
    if (settings.ignoreDamage || this.#serving.signal.aborted) return;
    this.#serving.abort();
    const recorded = this.quarantine
      .markDamaged(damage)
      .catch((error) => logger.warn("the damage could not be recorded", { error }));
    this.#cleanup?.add("the record of the damage", () => recorded);
  }

  problem(): IntegrityProblem | undefined {
    if (this.#walletDamage) return { ...this.#walletDamage, state: "damaged" };
    const damage = this.#chainDamage;
    return damage && { ...damage, state: performance.now() - this.#fetchedAtMs < STALLED_MS ? "repairing" : "damaged" };
  }

  digests(): readonly MemberDigest[] {
    const member = this.#options.identity.name;
    return (this.node?.chain.integrity.digests() ?? []).map(({ entry, digest }) => ({
      member,
      index: entry.height,
      digest,
    }));
  }

  get #chainDamage(): Damage | undefined {
    return this.#options.settings.ignoreDamage ? undefined : this.quarantine.damage;
  }

  async #run(): Promise<void> {
    const { signal } = this.#stopping;
    await this.#opening;
    while (!signal.aborted) {
      if (this.node) await once(this.#serving.signal, "abort");
      await this.#closeNode();
      if (!signal.aborted) await this.#repair().catch((error: unknown) => this.#onOpenError(error));
      if (!signal.aborted) await this.#openNode();
      // A disk that damages all it gets must not keep a core busy.
      if (!this.node) await pause(RETRY_MS, signal);
    }
  }

  async #checkIfSuspect(): Promise<void> {
    if (this.quarantine.phase === "damaged") {
      // Since the last run, an operator may have put back a copy of the database, or removed it.
      await whileAnsweringProbes(probedAddresses(this.#options), NOT_SERVING, () => checkDatabases(this.#options));
      await this.quarantine.clear();
    } else if (!this.quarantine.phase && this.#countedRun?.isCrashLoop) {
      const dir = join(this.#dir, chainFolderOf(this.#options));
      const check = async () => (await openDatabase({ dir, startCheck: "full" })).close();
      await whileAnsweringProbes(probedAddresses(this.#options), "This node checks its data.", check);
    }
  }

  async #openNode(onWaiting = (): void => {}): Promise<void> {
    const { settings, logger, onServing, witness } = this.#options;
    await installReplacement(this.#dir, chainFolderOf(this.#options), this.quarantine);
    if (this.problem()) return;
    if (!this.quarantine.phase) await discardReplacement(this.#dir);
    const cleanup = new CleanupStack(logger);
    this.#cleanup = cleanup;
    this.#serving = new AbortController();
    this.#fetchedAtMs = Number.NEGATIVE_INFINITY;
    cleanup.add("the metrics", removerOfLaterMetrics(this.#options));
    if (settings.ignoreDamage)
      logger.warn("IGNORE_DAMAGE is set: this node serves what is readable, and repairs nothing");
    const startCheck = settings.ignoreDamage ? "ignore-damage" : "usual";
    try {
      const node = await openNode({
        ...this.#options,
        damage: { startCheck, onDamage: (found) => this.onDamage(found) },
        gate: witness && { whyClosed: witness.whyClosed, untilOpen: (data) => this.#untilOpen(data, onWaiting) },
      });
      // Peers that were added by hand before a repair.
      for (const { host, port } of this.#last.peers) node.network.addNode(host, port);
      cleanup.add("the note of the tip", keepLastTip(this.#dir, node.chain, logger));
      cleanup.add("the node", () => node.stop());
      cleanup.add("the node's observers", onServing(node));
      this.#node = node;
    } catch (error) {
      this.#data = undefined;
      if (error !== this.#serving.signal.reason && error !== this.#stopping.signal.reason) this.#onOpenError(error);
    }
  }

  async #untilOpen(data: NodeData, onWaiting: () => void): Promise<void> {
    const { witness } = this.#options;
    this.#data = data;
    if (witness?.whyClosed() === undefined) return;
    onWaiting();
    const signal = AbortSignal.any([this.#serving.signal, this.#stopping.signal]);
    await whileAnsweringProbes(webAddresses(this.#options), LACKS_DATA, () => witness.untilOpen(signal));
  }

  /** Rethrows all but damage that is waited out. A pod waits for its wallet file, since only a running one can get it. */
  #onOpenError(error: unknown): void {
    const { settings, identity, logger } = this.#options;
    const damage = damageIn(error);
    if (damage && error instanceof WalletError && identity.inKubernetes) {
      logger.error(error.message);
      this.#walletDamage = damage;
    } else if (damage && !(error instanceof WalletError) && !settings.ignoreDamage) this.onDamage(damage);
    else throw error;
  }

  async #closeNode(): Promise<void> {
    const node = this.#node;
    this.#node = undefined;
    this.#data = undefined;
    const dialled = node?.network.peers().filter(({ isInbound, isManual }) => !isInbound && isManual) ?? [];
    await this.#cleanup?.close();
    if (!node) return;
    const { height, work } = node.chain.tip;
    this.#last = { tip: { height, work }, peers: [...node.network.addedNodes(), ...dialled] };
    if (!this.#stopping.signal.aborted) this.#requireRepairable();
  }

  #requireRepairable(): void {
    const { settings, waitsForPeers } = this.#options;
    const damage = this.#chainDamage;
    if (!damage || waitsForPeers || this.#needsNoPeer(damage)) return;
    const named = nodesToDial(settings.nodeConnectNodes, settings.centralNode, hostPort(settings.nodeAddr));
    if (named.length + this.#last.peers.length === 0) throw damagedFileError(damage.file, damage.problem);
  }

  /** A node with all blocks makes its filters by itself. */
  #needsNoPeer({ file }: Damage): boolean {
    return this.#options.settings.prune === 0 && (file + sep).startsWith(join(this.#dir, FILTERS_FOLDER, sep));
  }

  async #repair(): Promise<void> {
    if (this.#walletDamage)
      await whileAnsweringProbes(probedAddresses(this.#options), NOT_SERVING, () => this.#awaitWallets());
    const damage = this.#chainDamage;
    if (!damage || this.#stopping.signal.aborted) return;
    const { logger } = this.#options;
    logger.error(damagedFileError(damage.file, damage.problem).message);
    if (this.#needsNoPeer(damage)) await discardReplacement(this.#dir);
    else if (!(await whileAnsweringProbes(webAddresses(this.#options), NOT_SERVING, () => this.#fetchChain()))) return;
    await this.quarantine.approve();
    logger.info("the damaged database goes into quarantine, and a new one takes its place");
  }

  async #awaitWallets(): Promise<void> {
    const path = resolve(this.#options.settings.walletFile);
    while (this.#walletDamage && (await pause(RETRY_MS, this.#stopping.signal)))
      this.#walletDamage = await readOwnWallets(path).then(() => undefined, damageIn);
  }

  /** Returns whether the new chain is complete. If it is damaged itself, it is deleted: peers have all of it. */
  async #fetchChain(): Promise<boolean> {
    const cleanup = new CleanupStack(this.#options.logger);
    const lost = this.#last.tip ?? (await readLastTip(this.#dir));
    this.#options.logger.info("the chain is fetched anew, and must come as far as the damaged one", {
      height: lost?.height,
    });
    let isDamaged = false;
    const onDamage = (): void => {
      isDamaged = true;
    };
    try {
      const options = { ...this.#options, damage: { onDamage } };
      const { chain, network } = await openReplacement(options, replacementDir(this.#dir), cleanup);
      for (const { host, port } of this.#last.peers) network.addNode(host, port);
      chain.onSettled(() => {
        this.#fetchedAtMs = performance.now();
      });
      while (!isDamaged && chain.state.kind !== "failed" && (await pause(POLL_MS, this.#stopping.signal))) {
        const progress = repairProgress(chain.tip, lost, network.peers());
        if (progress !== "waiting") this.#fetchedAtMs = performance.now();
        if (progress !== "complete") continue;
        await chain.makeDurable();
        await cleanup.close();
        return !isDamaged;
      }
    } catch (error) {
      if (error instanceof WalletError || !damageIn(error)) throw error;
      onDamage();
    } finally {
      await cleanup.close();
      if (isDamaged) await discardReplacement(this.#dir);
    }
    return false;
  }
}

/** The next node registers its metrics under the same names. */
function removerOfLaterMetrics({ metrics }: OpenNodeOptions): () => void {
  const names = (): string[] => metrics?.getMetricsAsArray().map(({ name }) => name) ?? [];
  const earlier = new Set(names());
  return () => {
    for (const name of names()) if (!earlier.has(name)) metrics?.removeSingleMetric(name);
  };
}
