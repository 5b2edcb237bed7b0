/**
 * The miner. In the background, it takes a block template and has its threads search for a nonce. It starts again with
 * a new template when the tip changes, when the mempool offers more fees, or when the header's time gets old. Each hash
 * has the same chance, so starting again loses nothing.
 */
import { setImmediate } from "node:timers/promises";
import { isActiveAt } from "../consensus/soft-forks.ts";
import { blockSubsidy } from "../consensus/subsidy.ts";
import { BlockchainError } from "../errors.ts";
import type { Mempool } from "../mempool/types.ts";
import { type Block, blockHash } from "../primitives/block.ts";
import { hashText } from "../primitives/hash.ts";
import type { Transaction } from "../primitives/transaction.ts";
import { inSlices } from "../time-slices.ts";
import { feesOf, NonceFinder, requireValid, submit } from "./generate.ts";
import { HashRate } from "./hash-rate.ts";
import { type MinerOptions, type ResolvedMinerOptions, resolve } from "./options.ts";
import { createBody, createTemplate } from "./template/template.ts";
import { HashWorkerPool } from "./threads/hash-pool.ts";
import type { BlockTemplate, GenerateOptions, Miner, MinerStatus, MiningPolicy } from "./types.ts";

export const openMiner = (options: MinerOptions): Miner => new NodeMiner(options);

/** How often to check whether to start again. */
const TICK_MS = 1_000;
/** The maximum age of a template. It is then rebuilt, so that the header's time stays current. */
const MAX_AGE_MS = 15_000;
/** The pause after a failure. */
const RETRY_MS = 5_000;
const MAX_GENERATED = 10_000;
/** A transaction gets this many confirmations at the usual pace, before the miner slows down to `idleMs`. */
const IDLE_AFTER_INTERVALS = 48;

class NodeMiner implements Miner {
  readonly #options: ResolvedMinerOptions;
  readonly #hashPool: HashWorkerPool;
  readonly #rate = new HashRate();
  readonly #finder: NonceFinder;
  readonly #unsubscribe: () => void;
  #script: Buffer | undefined;
  #loop: Promise<void> | undefined;
  /** Abort this to stop the background miner. */
  #running = new AbortController();
  /** Abort this to start again with a new template. */
  #round = new AbortController();
  #waitingFor: string | undefined;
  #generating: Promise<unknown> = Promise.resolve();
  /** Requests for blocks that are running or waiting for their turn. Abort them to end them. */
  readonly #generateRequests = new Set<AbortController>();
  #blocksFound = 0;
  /** When the last block was found, or else when the miner was opened. */
  #foundAt: number;
  /** When the mempool was last seen to change or to have transactions, or else when the miner was opened. */
  #activity: { readonly atMs: number; readonly sequence: number };
  #lastTemplate: MinerStatus["lastTemplate"];
  /** The tip on which a block with transactions was refused. Only empty blocks are mined on it. */
  #emptyBlocksTip: Buffer | undefined;
  #isClosed = false;

  constructor(options: MinerOptions) {
    this.#options = resolve(options);
    this.#script = options.script;
    this.#foundAt = this.#options.clock.now();
    this.#activity = { atMs: this.#foundAt, sequence: options.mempool.sequence };
    this.#hashPool = new HashWorkerPool(Math.max(1, this.#options.workers));
    this.#finder = new NonceFinder(this.#hashPool, this.#options.clock.wallMs());
    this.#running.abort();
    this.#unsubscribe = options.chain.onSettled(() => {
      // Each abort creates an error with a stack trace. Avoid that for every block of a sync.
      if (!this.#round.signal.aborted) this.#round.abort();
    });
  }

  get status(): MinerStatus {
    const { workers, cpuShare, clock } = this.#options;
    const { hashes } = this.#hashPool;
    const isRunning = this.#loop !== undefined;
    return {
      isRunning,
      isHashing: isRunning && this.#waitingFor === undefined,
      waitingFor: isRunning ? this.#waitingFor : undefined,
      workers,
      cpuShare,
      hashRate: isRunning ? this.#rate.perSecond(hashes, clock.now()) : 0,
      hashes,
      blocksFound: this.#blocksFound,
      lastTemplate: this.#lastTemplate,
    };
  }

  start(): void {
    if (this.#loop || this.#isClosed || this.#options.workers === 0) return;
    this.#running = new AbortController();
    this.#loop = this.#mine(this.#running.signal);
  }

  async stop(): Promise<void> {
    this.#running.abort();
    this.#round.abort();
    await this.#loop;
    this.#loop = undefined;
    if (this.#generateRequests.size === 0) await this.#hashPool.stop();
  }

  setScript(script: Buffer): void {
    this.#script = script;
    this.#round.abort();
  }

  template(): Promise<BlockTemplate> {
    const { chain, mempool } = this.#options;
    return this.#templateOf(this.#emptyBlocksTip?.equals(chain.tip.hash) ? undefined : mempool);
  }

  async #templateOf(pool: Mempool | undefined): Promise<BlockTemplate> {
    const { chain, clock, minFeeRate } = this.#options;
    const nowSeconds = Math.floor(clock.wallMs() / 1000);
    const template = await createTemplate({ chain, pool, nowSeconds, minFeeRate });
    this.#lastTemplate = { weight: template.weight, transactionCount: template.entries.length };
    return template;
  }

  generate(count: number, script: Buffer, options: GenerateOptions = {}): Promise<readonly Buffer[]> {
    if (!Number.isInteger(count) || count < 0 || count > MAX_GENERATED) {
      return Promise.reject(
        new BlockchainError("bad-request", `Between 0 and ${MAX_GENERATED} blocks can be generated at once.`),
      );
    }
    return this.#enqueue((signal) => this.#generate(count, script, options, signal), options.signal);
  }

  generateBlock(script: Buffer, transactions: readonly Transaction[], { submit = true } = {}): Promise<Block> {
    return this.#enqueue(async (signal) => {
      const { chain } = this.#options;
      const { height, version, previous, time, bits } = await this.#templateOf(undefined);
      const fees = await inSlices(feesOf(transactions, (outpoint) => chain.coin(outpoint)));
      const body = await inSlices(
        createBody({
          height,
          transactions,
          coinbaseValue: blockSubsidy(chain.network, height) + fees,
          allowsWitness: isActiveAt(chain.network.softForks, "segwit", height),
        }),
      );
      const blockOf = (extraNonce: number): Block => {
        const { merkleRoot, transactions: all } = body.of(script, extraNonce);
        return { header: { version, previous, merkleRoot, time, bits, nonce: 0 }, transactions: all };
      };
      const { block } = await this.#finder.find({ blockOf, maxHashes: Number.MAX_SAFE_INTEGER, signal });
      if (!block) throw stopped();
      if (submit) await this.#submit(block);
      else await requireValid(chain, block);
      return block;
    });
  }

  async close(): Promise<void> {
    this.#isClosed = true;
    this.#unsubscribe();
    for (const request of this.#generateRequests) request.abort();
    await this.stop();
    await this.#generating;
    await this.#hashPool.stop();
  }

  async #mine(signal: AbortSignal): Promise<void> {
    const { logger } = this.#options;
    while (!signal.aborted) {
      this.#round = new AbortController();
      const round = this.#round.signal;
      // Easy blocks are found before the first tick of their round.
      this.#rate.record(this.#hashPool.hashes, this.#options.clock.now());
      try {
        this.#waitingFor = this.#reasonNotToMine();
        if (this.#waitingFor) await this.#pause(TICK_MS, round);
        else await this.#mineOne(await this.template(), this.#script as Buffer, round);
      } catch (error) {
        logger.error("mining failed and is tried again", { error });
        await this.#pause(RETRY_MS, signal);
      }
    }
  }

  async #mineOne(template: BlockTemplate, script: Buffer, signal: AbortSignal): Promise<void> {
    const { cpuShare, logger } = this.#options;
    const stopTicking = this.#watchForStaleTemplate(template);
    // Start at a random value, so that two miners with the same address do not try the same blocks.
    let extraNonce = Math.floor(Math.random() * 2 ** 48);
    try {
      const block = await this.#hashPool.search({ next: () => template.block(script, extraNonce++), cpuShare, signal });
      if (!block) return;
      await this.#submitTemplate(block);
      logger.info("mined a block", {
        height: template.height,
        hash: hashText(blockHash(block.header)),
        fees: template.fees,
      });
    } finally {
      stopTicking();
    }
  }

  /** Each second, records the hash rate and aborts the round if the template is stale. Returns a stop function. */
  #watchForStaleTemplate(template: BlockTemplate): () => void {
    const { clock, mempool } = this.#options;
    const startedAtMs = clock.now();
    let lastPoolSequence = mempool.sequence;
    let cancel = (): void => undefined;
    let isStopped = false;
    const paysMore = async (): Promise<boolean> => (await this.template()).fees > template.fees;
    const onTick = async (): Promise<void> => {
      this.#rate.record(this.#hashPool.hashes, clock.now());
      const isOld = clock.now() - startedAtMs > MAX_AGE_MS;
      const hasPoolChanged = mempool.sequence !== lastPoolSequence;
      lastPoolSequence = mempool.sequence;
      // If no template can be made, the next round reports why.
      const isOutdated = isOld || this.#reasonNotToMine() || (hasPoolChanged && (await paysMore().catch(() => true)));
      if (isStopped) return;
      if (isOutdated) this.#round.abort();
      else cancel = clock.after(TICK_MS, onTick);
    };
    cancel = clock.after(TICK_MS, onTick);
    return () => {
      isStopped = true;
      cancel();
    };
  }

  #reasonNotToMine(): string | undefined {
    const { chain, mempool, policy, isSyncing } = this.#options;
    if (this.#generateRequests.size > 0) return "blocks generated on demand";
    if (!this.#script) return "an address to mine to";
    if (chain.state.kind !== "running") return "the chain database";
    if (isSyncing()) return "blocks of other nodes";
    if (policy.kind === "transactions" && mempool.size < policy.atLeast) return `${policy.atLeast} transactions`;
    if (policy.kind === "interval" && !this.#isDue(policy)) return "the next block's time";
    return undefined;
  }

  #isDue({ ms, idleMs = ms }: Extract<MiningPolicy, { kind: "interval" }>): boolean {
    const { chain, mempool, clock } = this.#options;
    // A new chain has no spendable coins, so mine without a pause until the first reward matures.
    if (chain.tip.height <= chain.network.coinbaseMaturity) return true;
    const [now, { size, sequence }] = [clock.now(), mempool];
    if (size > 0 || sequence !== this.#activity.sequence) this.#activity = { atMs: now, sequence };
    const isIdle = now - this.#activity.atMs > IDLE_AFTER_INTERVALS * ms;
    return now - this.#foundAt >= (isIdle ? idleMs : ms);
  }

  async #generate(
    count: number,
    script: Buffer,
    { maxTries }: GenerateOptions,
    signal: AbortSignal,
  ): Promise<Buffer[]> {
    const hashes: Buffer[] = [];
    let hashesLeft = maxTries ?? Number.MAX_SAFE_INTEGER;
    try {
      while (hashes.length < count && hashesLeft > 0 && !signal.aborted) {
        const template = await this.template();
        const blockOf = (extraNonce: number): Block => template.block(script, extraNonce);
        const found = await this.#finder.find({ blockOf, maxHashes: hashesLeft, signal });
        hashesLeft -= found.hashes;
        if (!found.block) break;
        // A block with payments is written at once: wallets and mempool forget them when it is connected.
        const isEmpty = found.block.transactions.length === 1;
        hashes.push(await this.#submitTemplate(found.block, isEmpty && hashes.length + 1 < count));
        // Answer peers' requests for this block before announcing the next, whose parent they would otherwise lack.
        await setImmediate();
      }
    } finally {
      // After an early stop, the last block may have been added with `moreFollow`, and not be on disk yet.
      if (hashes.length > 0 && hashes.length < count) await this.#options.chain.makeDurable();
    }
    return hashes;
  }

  async #submit(block: Block, moreFollow = false): Promise<Buffer> {
    const hash = await submit(this.#options.chain, block, moreFollow);
    this.#blocksFound++;
    this.#foundAt = this.#options.clock.now();
    return hash;
  }

  /** If the chain rejects the block and it has transactions, only empty blocks are mined on that tip. */
  async #submitTemplate(block: Block, moreFollow = false): Promise<Buffer> {
    try {
      return await this.#submit(block, moreFollow);
    } catch (error) {
      const isBlockAtFault = error instanceof BlockchainError && !NOT_THE_BLOCKS_FAULT.has(error.code);
      if (isBlockAtFault && block.transactions.length > 1) this.#emptyBlocksTip = block.header.previous;
      throw error;
    }
  }

  /** Runs one request at a time. The background miner pauses meanwhile. */
  #enqueue<T>(work: (signal: AbortSignal) => Promise<T>, outer?: AbortSignal): Promise<T> {
    if (this.#isClosed) return Promise.reject(stopped());
    const request = new AbortController();
    const abort = (): void => request.abort();
    outer?.addEventListener("abort", abort);
    if (outer?.aborted) abort();
    this.#generateRequests.add(request);
    this.#round.abort();
    const result = this.#generating.then(() => work(request.signal));
    this.#generating = result
      .catch(() => undefined)
      .then(() => {
        outer?.removeEventListener("abort", abort);
        this.#generateRequests.delete(request);
      });
    return result;
  }

  #pause(ms: number, signal: AbortSignal): Promise<void> {
    return new Promise((resolve) => {
      const finish = (): void => {
        cancel();
        signal.removeEventListener("abort", finish);
        resolve();
      };
      const cancel = this.#options.clock.after(ms, finish);
      signal.addEventListener("abort", finish);
      if (signal.aborted) finish();
    });
  }
}

const NOT_THE_BLOCKS_FAULT: ReadonlySet<string> = new Set(["disk-full", "closed", "failed", "busy", "database"]);

const stopped = (): BlockchainError => new BlockchainError("closed", "The miner was stopped.");
