/**
 * A BFT node: connects the consensus core (../core) with the disk, the peers and the application. Messages, timeouts
 * and the application's answers are queued as inputs, and `#run` steps the core with one at a time. Each step returns a
 * batch of effects. Its `save` (what this validator signed) is made durable before `#perform` runs the others.
 */
import assert from "node:assert/strict";
import type { Pace } from "@coracle/base/integrity";
import type { Core } from "../core/core.ts";
import { MAX_FETCHED } from "../core/gossip.ts";
import type { Batch, ChainState, DurableState, HeightState, Input, Message } from "../core/types.ts";
import { BftError } from "../errors.ts";
import type { Settings } from "../options.ts";
import type { StoredBlock } from "../types.ts";
import type { ApplicationCalls } from "./application.ts";
import type { BlockStore } from "./block-store.ts";
import { failedRound } from "./failed-round.ts";
import { Peers } from "./peers.ts";
import { readSignState, writeSignState } from "./sign-state.ts";
import { SnapshotSource } from "./snapshots.ts";
import { Timers } from "./timers.ts";

export interface BftStatus {
  /** Height of the last block, and its time in milliseconds since 1970. */
  readonly height: number;
  readonly time: number;
  /** Round and step of the height that is being decided. */
  readonly round: number;
  readonly step: string;
  /** False while a validator holds back its votes because its last-signed state may be stale. */
  readonly maySign: boolean;
  readonly peers: readonly string[];
  /** The height of the last block that each peer reports. Anybody may connect and report anything. */
  readonly peerHeights: ReadonlyMap<string, number>;
  /** No peer is connected, and all refuse connections. So the peers are down, and this node is not cut off. */
  readonly arePeersDown: boolean;
  /** Height of the oldest block that this node still has. */
  readonly firstHeight: number;
  /** Whether this node has reached its last block; see `BftOptions.halt`. */
  readonly isHalted: boolean;
  /** Why the node stopped on its own. */
  readonly error: BftError | undefined;
}

export interface Bft {
  /** The port on which peers reach this node; 0 before `start`. */
  readonly port: number;
  start(): Promise<void>;
  /** May be called more than once. Decided blocks are on the disk when it resolves. */
  stop(): Promise<void>;
  /** Resolves when the node has stopped: with the reason if it stopped on its own, or with undefined after `stop`. */
  readonly ended: Promise<BftError | undefined>;
  status(): BftStatus;
  /** The chain's state after the last block. */
  readonly chain: ChainState;
  /** The progress of the next block. */
  readonly heightState: HeightState;
  /** Sends up to 1 MiB to `Application.onBroadcast` of the connected peers. Delivery is not guaranteed. */
  broadcast(data: Uint8Array): void;
  /** @deprecated Use `broadcast`. */
  tell(data: Uint8Array): void;
  /** Returns a decided block with its commit and the chain's state before it; undefined if this node lacks it. */
  block(height: number): Promise<StoredBlock | undefined>;
  /** Checks the sign state and all stored blocks. If one is damaged, rejects with an error that `damageIn` recognizes. */
  scrub(pace: Pace): Promise<void>;
  /** Call this when the application has something to decide. Ends the wait between blocks that `isIdle` extended. */
  wake(): void;
  /**
   * Confirms that no other process has this validator's key, and that earlier signatures can't do harm any more. Only a
   * person can know this.
   */
  allowSigning(): void;
}

export interface NodeDependencies {
  readonly settings: Settings;
  readonly core: Core;
  readonly store: BlockStore;
  readonly applicationCalls: ApplicationCalls;
  readonly signStateFile: string;
  readonly unlock: () => Promise<void>;
}

/** Limits of the input queue. Further messages are dropped, and requested again when needed. */
const MAX_QUEUED_INPUTS = 10_000;
const MAX_QUEUED_BYTES = 64 << 20;
/** Maximum size of the decided blocks in one answer. The peer would drop any beyond `MAX_FETCHED` blocks. */
const MAX_SERVED_BYTES = 4 << 20;
const FULL_DISK_RETRY_MS = 250;

export class BftNode implements Bft {
  readonly #deps: NodeDependencies;
  readonly #peers: Peers;
  readonly #inputs: Input[] = [];
  /** The bytes of messages that came since the queue was last empty. */
  #queuedBytes = 0;
  readonly #timers: Timers;
  /** Pending answers of the application, and pending disk reads. */
  readonly #tasks = new Set<Promise<void>>();
  #ticker: NodeJS.Timeout | undefined;
  #isRunning = false;
  #isHalted = false;
  #abstains = false;
  /** The current run of the loop, or the last one. */
  #running: Promise<void> | undefined;
  #starting: Promise<void> | undefined;
  #stopping: Promise<void> | undefined;
  #error: BftError | undefined;
  /** Most readers want the block that was just committed. */
  #newest: StoredBlock | undefined;
  readonly ended: Promise<BftError | undefined>;
  #resolveEnded: (error: BftError | undefined) => void = () => {};

  constructor(deps: NodeDependencies) {
    this.#deps = deps;
    this.ended = new Promise((resolve) => {
      this.#resolveEnded = resolve;
    });
    const { settings, store } = deps;
    const snapshots = new SnapshotSource(settings.application, store, (...args) => this.#peers.stream(...args));
    const onMessage = (from: string, message: Message, sizeBytes: number) => {
      if (this.#inputs.length >= MAX_QUEUED_INPUTS || this.#queuedBytes > MAX_QUEUED_BYTES) return;
      this.#queuedBytes += sizeBytes;
      if (isOfHeight(message, deps.core.chain.height + 1)) this.wake();
      this.#enqueue({ type: "message", from, message });
    };
    this.#timers = new Timers(settings, (timer) => this.#enqueue({ type: "timeout", timer }));
    this.#peers = new Peers(settings, onMessage, (...args) => snapshots.answer(...args));
  }

  get port(): number {
    return this.#peers.port;
  }

  start(): Promise<void> {
    this.#starting ??= this.#start();
    return this.#starting;
  }

  async #start(): Promise<void> {
    if (this.#hasEnded) return;
    if (isHaltReached(this.chain, this.#deps.settings.halt)) this.#haltChain();
    this.#followAbstention();
    await this.#peers.start();
    if (this.#hasEnded) return;
    this.#enqueue({ type: "start" });
    this.#ticker = setInterval(() => this.#tick(), this.#deps.settings.timing.tickMs);
  }

  #followAbstention(): void {
    const abstains = this.#deps.settings.abstains?.() === true;
    if (abstains !== this.#abstains) this.#enqueue({ type: "abstain", abstains });
    this.#abstains = abstains;
  }

  #tick(): void {
    this.#followAbstention();
    this.#peers.sharePeerList();
    // Limit the queue, because ticks would pile up while the node waits for room on a full disk.
    if (this.#inputs.length < MAX_QUEUED_INPUTS) this.#enqueue({ type: "tick" });
  }

  stop(): Promise<void> {
    this.#stopping ??= this.#stop();
    return this.#stopping;
  }

  async #stop(): Promise<void> {
    this.#stopTimers();
    this.#resolveEnded(undefined);
    // A listener can be closed only once it is open. The caller of `start` gets its error.
    await this.#starting?.catch(() => undefined);
    await this.#peers.stop();
    await this.#running;
    await Promise.all(this.#tasks);
    await this.#deps.store.close();
    await this.#deps.unlock();
  }

  status(): BftStatus {
    const { core, store } = this.#deps;
    const { round, phase: step, maySign, chain } = core;
    const { height, time } = chain;
    const { connected: peers, heights: peerHeights, areDown: arePeersDown } = this.#peers;
    const { firstHeight } = store;
    const isHalted = this.#isHalted;
    return {
      height,
      time,
      round,
      step,
      maySign,
      peers,
      peerHeights,
      arePeersDown,
      firstHeight,
      isHalted,
      error: this.#error,
    };
  }

  broadcast(data: Uint8Array): void {
    this.#peers.broadcast(data);
  }

  /** @deprecated Use `broadcast`. */
  tell(data: Uint8Array): void {
    this.broadcast(data);
  }

  get chain(): ChainState {
    return this.#deps.core.chain;
  }

  get heightState(): HeightState {
    return this.#deps.core.heightState;
  }

  async block(height: number): Promise<StoredBlock | undefined> {
    return this.#newest?.block.header.height === height ? this.#newest : (await this.#deps.store.read(height, 0))[0];
  }

  async scrub(pace: Pace): Promise<void> {
    const { settings, signStateFile, store } = this.#deps;
    if (settings.validatorKey) await readSignState(signStateFile, settings.genesis.chainId);
    await store.scrub(pace);
  }

  wake(): void {
    this.#timers.wake();
  }

  allowSigning(): void {
    this.#enqueue({ type: "allow-signing" });
  }

  get #hasEnded(): boolean {
    return this.#error !== undefined || this.#stopping !== undefined;
  }

  #enqueue(input: Input): void {
    if (this.#hasEnded) return;
    this.#inputs.push(input);
    if (this.#isRunning) return;
    this.#isRunning = true;
    this.#running = this.#run();
  }

  async #run(): Promise<void> {
    const { core, signStateFile, settings } = this.#deps;
    try {
      for (let input = this.#inputs.shift(); input && !this.#hasEnded; input = this.#inputs.shift()) {
        const { round, chain } = core;
        const batch = core.step(input, Date.now());
        if (input.type === "committed" && isHaltReached(core.chain, settings.halt)) this.#haltChain();
        if (this.#isHalted) {
          this.#serveOthers(batch);
          continue;
        }
        if (batch.divergence) throw new BftError("corrupt", batch.divergence);
        if (core.chain.height === chain.height && core.round > round) this.#logFailedRound(round);
        if (batch.save) await this.#retryWhileDiskFull(() => writeSignState(signStateFile, batch.save as DurableState));
        if (!this.#hasEnded) this.#perform(batch);
      }
    } catch (error) {
      this.#fail(error);
    } finally {
      this.#queuedBytes = 0;
      this.#isRunning = false;
    }
  }

  /** After its last block this node no longer takes part, but still sends blocks to peers that lack them. */
  #serveOthers({ sends, serve }: Batch): void {
    for (const { to, message } of sends) if (message.type === "status") this.#peers.send(to, message);
    for (const { to, height } of serve) this.#track(this.#serve(to, height));
  }

  /** Waits while the disk is full. Nothing of the batch has been sent yet, and nothing is signed in the meantime. */
  async #retryWhileDiskFull(write: () => Promise<void>): Promise<void> {
    const { logger } = this.#deps.settings;
    for (let wasFull = false; !this.#hasEnded; wasFull = true) {
      try {
        await write();
        if (wasFull) logger.info({}, "the disk has free space again: this validator signs again");
        return;
      } catch (error) {
        if ((error as NodeJS.ErrnoException).code !== "ENOSPC") throw error;
        if (!wasFull) logger.warn({}, "the disk is full: this validator signs nothing until space is freed");
        await new Promise((resolve) => setTimeout(resolve, FULL_DISK_RETRY_MS));
      }
    }
  }

  #perform(batch: Batch): void {
    const { logger, onEvidence } = this.#deps.settings;
    for (const { to, message } of batch.sends) this.#peers.send(to, message);
    for (const { timer, ms } of batch.timers) this.#timers.begin(timer, ms);
    this.#callApplication(batch);
    if (batch.commit) this.#track(this.#commit(batch.commit));
    for (const { to, height } of batch.serve) this.#track(this.#serve(to, height));
    for (const evidence of batch.evidence) {
      const { validator, height, round } = evidence.first;
      logger.warn({ validator, height, round }, "a validator voted twice");
      onEvidence?.(evidence);
    }
    if (batch.refusal) logger.warn({}, batch.refusal);
  }

  #callApplication({ prepare, process, extend }: Batch): void {
    const { core, applicationCalls, settings } = this.#deps;
    const { chain } = core;
    const enqueueAnswer = (what: string, answer: Promise<Input>) =>
      this.#track(
        answer.then(
          (input) => this.#enqueue(input),
          (error: unknown) => settings.logger.warn({ error: String(error) }, `the application did not ${what}`),
        ),
      );
    if (prepare) enqueueAnswer("make a proposal", applicationCalls.prepare(prepare, chain));
    for (const { hash, block } of process)
      enqueueAnswer("judge a proposal", applicationCalls.process(hash, block, chain));
    if (!extend) return;
    const { height, round, hash } = extend;
    const extended = applicationCalls.extend(height, core.blockOf(hash));
    enqueueAnswer(
      "extend a vote",
      extended.then((data) => ({ type: "extended", height, round, data })),
    );
  }

  /** Writes the block to the disk first, so that the application gets it again after a crash. */
  async #commit({ block, commit }: NonNullable<Batch["commit"]>): Promise<void> {
    const { core, store, applicationCalls, settings } = this.#deps;
    const before = core.chain;
    const { height } = block.header;
    assert(height === store.lastHeight + 1 && block.header.previous === before.hash, "A block must extend the chain.");
    const stored = { block, commit, before };
    await store.append(stored);
    this.#newest = stored;
    this.#enqueue({ type: "committed", height, ...(await applicationCalls.commit(block, before)) });
    settings.logger.info({ height, round: commit.round, bytes: block.payload.length }, "block committed");
    settings.onBlock?.(stored);
  }

  async #serve(to: string, from: number): Promise<void> {
    this.#deps.store.joiningNodes.onBlocksRequested(to, from);
    for (const { block, commit } of await this.#deps.store.read(from, MAX_SERVED_BYTES, MAX_FETCHED))
      if (!this.#peers.send(to, { type: "decided", block, commit })) return;
  }

  /** A stalled chain can go through rounds for days. So after the first few, only one failure in ten is logged. */
  #logFailedRound(round: number): void {
    const { core, settings } = this.#deps;
    if (round < 0 || (round > 3 && round % 10 !== 0)) return;
    const failure = failedRound(core.heightState, round, core.chain.validators);
    if (failure) settings.logger.warn(failure, "a round ended without a block");
  }

  #track(task: Promise<void>): void {
    const settled = task.catch((error: unknown) => this.#fail(error)).finally(() => this.#tasks.delete(settled));
    this.#tasks.add(settled);
  }

  #haltChain(): void {
    this.#isHalted = true;
    const { height } = this.chain;
    this.#deps.settings.logger.warn({ height }, "reached the last block in which this node should take part");
  }

  /** Stops signing and sending. After a restart the node continues from what is on the disk. */
  #fail(error: unknown): void {
    if (this.#hasEnded) return;
    this.#error = error instanceof BftError ? error : new BftError("failed", String(error), { cause: error });
    this.#deps.settings.logger.warn(
      { error: this.#error.message },
      "this node has stopped: remove the cause, and start it again",
    );
    this.#stopTimers();
    this.#resolveEnded(this.#error);
  }

  #stopTimers(): void {
    clearInterval(this.#ticker);
    this.#timers.clear();
  }
}

const isHaltReached = ({ height, time }: ChainState, halt: Settings["halt"] = {}): boolean =>
  height >= (halt.height ?? Number.POSITIVE_INFINITY) ||
  time >= (halt.time ?? Number.POSITIVE_INFINITY) ||
  halt.isDue?.(height) === true;

/** Whether the message belongs to this height, which shows that others have begun to decide it. */
function isOfHeight(message: Message, height: number): boolean {
  if (message.type === "vote") return message.vote.height === height;
  return message.type === "proposal" && message.proposal.height === height;
}
