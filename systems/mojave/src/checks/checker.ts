/**
 * Validates the rollup's blocks against Bitcoin ("the checks"), for nodes, signers and the rebuild alike. Once the
 * sequencers have activated this by a message in the chain (`records/checks.ts`), a block is accepted only if:
 *
 * 1. Bitcoin backs all coins minted up to and including it (`accounting.ts`).
 * 2. If it names a forced transaction (one that a user posted on Bitcoin), that is the next in the queue, and is its
 *    first transaction unless it can't be executed.
 * 3. No forced transaction is overdue, unless the block predates it, or a later block that the caller has seen names
 *    it.
 *
 * The rules depend on the two chains alone, and on no clock. The Bitcoin height in a block's header only makes a node
 * wait: a sequencer gains nothing by lying about it. No rejection is final. A deposit may be mined again after a
 * reorganisation, and sequencers that were down for long recover by including what they have missed.
 */
import { setImmediate } from "node:timers/promises";
import {
  areEqual,
  type Block,
  type Bytes,
  type ChainNode,
  EMPTY,
  EMPTY_ROOT,
  type Header,
  keccak256,
  toHex,
} from "@coracle/evm";
import { BitcoinError } from "../bitcoin/errors.ts";
import { type BlockSource, confirmed } from "../bitcoin/follow.ts";
import { networkOf } from "../bitcoin/keys.ts";
import { COVER_ACCOUNT } from "../bridge/deposits.ts";
import { Draft, decodeJson, encodeJson, type Pause } from "../bridge/draft.ts";
import { scriptOf } from "../bridge/payout.ts";
import { type RollupView, rollupOf } from "../bridge/rollup.ts";
import { BlockRejectedError } from "../errors.ts";
import { decideInclusion } from "../forced/inclusion.ts";
import { type ForcedTransaction, firstForced, forcedQueueChanges, isWaiting, neededHeight } from "../forced/queue.ts";
import { bitcoinReferenceOf } from "../leader/epoch.ts";
import { type Activation, checksIn } from "../records/checks.ts";
import { GWEI_PER_SATOSHI } from "../records/credits.ts";
import { firstHeight } from "../records/first-height.ts";
import { amountIn, type CheckerStore, checkerStoreIn, type Deficit, deficitOf, names } from "./accounting.ts";
import { depositScript, heightRead, readToTip } from "./bitcoin.ts";
import { type CreditRules, enterCredit, enterWithdrawal, firstWithdrawal } from "./credits.ts";

export interface CheckSettings {
  /** See `CreditRules.isRequired`. Default: false. */
  readonly isRequired?: boolean | undefined;
  /** The network's test coins. Default: none. */
  readonly testCoins?: bigint | undefined;
}

export interface CheckerOptions extends CheckSettings, Partial<Pick<CreditRules, "scriptOf">> {
  readonly node: ChainNode;
  /** The checker's records have a prefix of their own. */
  readonly records: CheckerStore;
  /** With all its blocks, confirmed or not. */
  readonly bitcoin: BlockSource;
  readonly pause?: Pause;
}

export interface AdmitOptions {
  /** The height of Bitcoin's block in which the rollup's block was committed. Default: Bitcoin's newest. */
  readonly minedAt?: number;
  /** The height of the newest block that the caller knows of. Default: this block's. */
  readonly highest?: bigint | undefined;
  /** Whether a later block names this forced transaction. */
  readonly isHandledLater?: (forcedId: Bytes) => boolean;
}

export interface CheckStatus {
  /** Only `checked` means that the chain is valid up to its head, within the limits that the other fields state. */
  readonly state: "off" | "waiting" | "refused" | "checked";
  readonly reason?: string;
  /** The amount minted without a check, because the checks were off or blocks were pruned. Excludes test coins. */
  readonly uncheckedSatoshis?: number;
  /** Up to this block, the handling of forced transactions was trusted and not verified, as after a snapshot. */
  readonly claimsTrustedTo?: number;
  readonly confirmations?: number;
  /** The last confirmed block of Bitcoin that was read. */
  readonly bitcoinHeight?: number;
  /** The script that deposits must pay, in hex. */
  readonly depositScript?: string;
}

interface CheckerProgress {
  /** The last block in the store. */
  readonly height: number;
  readonly hash: string;
  /** The highest Bitcoin block that any block in the store refers to. */
  readonly needed: number;
  readonly trustedTo?: number;
}

/** Blocks that change nothing in the store are saved only now and then. */
const SAVE_EVERY_BLOCKS = 256;
/** After this many blocks without an activation message, assume that there is none. More than a restart rereads. */
const LONG_SEARCH = 2 * SAVE_EVERY_BLOCKS;
const READING = "it is reading Bitcoin's blocks";

export class Checker {
  readonly #options: CheckerOptions;
  readonly #store: CheckerStore;
  readonly #rules: CreditRules;
  readonly #rollup: RollupView;
  readonly #pause: Pause;
  #progress: CheckerProgress = { height: 0, hash: "", needed: 0 };
  #checks: Activation | undefined;
  #deficit: Deficit | undefined;
  /** Why the store may lack blocks of Bitcoin. */
  #failure: string | undefined = "it has not asked its Bitcoin node yet";
  #lastRejection: BlockRejectedError | undefined;
  /** The overdue transaction, and the height of the rollup when it was found to be so. */
  #overdueSeen: { readonly forcedId: Bytes; readonly highest: bigint } | undefined;
  #updating: Promise<void> | undefined;

  constructor(options: CheckerOptions) {
    const { isRequired = false, testCoins = 0n, node, records, pause = () => setImmediate() } = options;
    this.#options = options;
    this.#store = checkerStoreIn(records);
    this.#rollup = rollupOf(node.chain);
    this.#pause = pause;
    const scripts = options.scriptOf ?? ((address, chain) => scriptOf(address, networkOf(chain)));
    this.#rules = { isRequired, testGwei: testCoins * 10n ** 9n, scriptOf: scripts };
  }

  /**
   * Indexes the blocks that were added to the chain without this checker. Call it first. If that takes long and the
   * checks seem to be off, it calls `mayFollow`: the chain may then grow meanwhile, and those blocks are indexed too.
   */
  async resume(mayFollow?: () => void): Promise<void> {
    const { chain } = this.#options.node;
    const found = this.#store.get(names.progress);
    if (found) this.#progress = decodeJson(found);
    // The store may be ahead of the chain after a crash, or lack blocks that are pruned by now.
    if (found && toHex(chain.reader.hashAt(BigInt(this.#progress.height)) ?? EMPTY) !== this.#progress.hash)
      await this.forget();
    this.#checks = checksIn(this.#store);
    const first = Math.max(this.#progress.height + 1, Number(firstHeight(chain)));
    for (let height = BigInt(first); height <= chain.head.number; height++) {
      // If pruning has overtaken this loop, the store would have a gap.
      if (!this.#enterStored(height) && height < firstHeight(chain)) return this.resume();
      if (Number(height) === first + LONG_SEARCH && !this.#checks && !this.#rules.isRequired) mayFollow?.();
      if (height % 64n === 0n) await this.#pause();
    }
    this.#compare();
  }

  /** Decodes only the header of a block without credits (mints). Returns false if the chain lacks the block. */
  #enterStored(height: bigint): boolean {
    const { reader } = this.#options.node.chain;
    const hash = reader.hashAt(height);
    const header = hash && reader.header(hash);
    if (!header) return false;
    if (bitcoinReferenceOf(header).forcedId) this.#progress = { ...this.#progress, trustedTo: Number(height) };
    const hasCredits = !areEqual(header.withdrawalsRoot ?? EMPTY_ROOT, EMPTY_ROOT);
    this.#enter(header, this.#draftOf((hasCredits && reader.block(hash)) || {}));
    return true;
  }

  /** Removes all of the checker's records. */
  async forget(): Promise<void> {
    this.#store.write([[names.progress, encodeJson({ height: 0, hash: "forgetting" })]]);
    for (; ; await this.#pause()) {
      const rows = [...this.#store.list("", { limit: 1_000 })].filter(([name]) => name !== names.progress);
      if (rows.length === 0) break;
      this.#store.write(rows.map(([name]) => [name, undefined]));
    }
    this.#store.write([[names.progress, undefined]]);
    this.#progress = { height: 0, hash: "", needed: 0 };
  }

  /** Reads Bitcoin up to its tip. Trouble with the Bitcoin node goes into the status. */
  update(): Promise<void> {
    this.#updating ??= this.#read().finally(() => {
      this.#updating = undefined;
    });
    return this.#updating;
  }

  async #read(): Promise<void> {
    const checks = this.#checks;
    if (!checks) return;
    const { bitcoin: whole, node } = this.#options;
    const bitcoin = confirmed(whole, checks.confirmations);
    const options = { store: this.#store, checks, bitcoin, chainId: node.chain.reader.chainId, pause: this.#pause };
    try {
      const found = `${(await whole.tip()).chain} ${await whole.hashAt(0)}`;
      if (found !== checks.chain)
        throw new BitcoinError("foreign", `its Bitcoin node has the chain ${found}, not ${checks.chain}`);
      await readToTip(options, () => this.#compare());
      const needed = Math.max(heightRead(this.#store), checks.from - 1);
      this.#failure = (await bitcoin.tip()).height < needed ? lacks(needed, checks) : undefined;
    } catch (error) {
      if (!(error instanceof BitcoinError)) throw error;
      this.#failure = error.message;
    }
  }

  /**
   * Throws `BlockRejectedError` if the block can't follow the chain's head now. Otherwise returns a function to call
   * synchronously after the block is added to the chain.
   */
  admit(block: Block, options: AdmitOptions = {}): () => void {
    const draft = this.#draftOf(block);
    this.#lastRejection = this.#rejectionOf(block, draft, options);
    if (this.#lastRejection) throw this.#lastRejection;
    return () => this.#enter(block.header, draft);
  }

  #rejectionOf(block: Block, draft: Draft, options: AdmitOptions): BlockRejectedError | undefined {
    const { header } = block;
    const checks = draft.size > 0 ? checksIn(draft) : this.#checks;
    const name = `Block ${header.number}`;
    const needed = checks ? Math.max(neededHeight(header), this.#deficit ? this.#progress.needed : 0) : 0;
    if (this.#checks && (this.#failure === READING || (needed > 0 && needed > heightRead(this.#store))))
      return new BlockRejectedError("missing", `${name} waits: ${this.#failure ?? lacks(needed, this.#checks)}`);
    const deficit = draft.size > 0 ? deficitOf(draft, this.#withdrawalRange(checks)) : this.#deficit;
    if (deficit) return new BlockRejectedError("invalid", `${name} is refused: ${this.#describe(deficit)}`);
    if (!this.#checks) return undefined;
    const fault = this.#faultOf(block);
    if (fault) return new BlockRejectedError("invalid", `${name} is refused: it ${fault}.`);
    const overdue = this.#overdue(options.minedAt);
    const isExcused = (forced: ForcedTransaction) =>
      this.#isOlder(header, forced, options.highest) ||
      areEqual(bitcoinReferenceOf(header).forcedId ?? EMPTY, forced.forcedId) ||
      options.isHandledLater?.(forced.forcedId);
    if (!overdue || isExcused(overdue)) return undefined;
    return new BlockRejectedError("invalid", `${name} is refused: ${overdueReason(overdue)}`, overdue.forcedId);
  }

  /**
   * Lets a node catch up on the blocks from before a forced transaction. The sequencers choose the timestamps, so this is
   * never true of a block that has appeared since the node found the transaction overdue.
   */
  #isOlder({ number, timestamp }: Header, { forcedId, time }: ForcedTransaction, highest = number): boolean {
    if (!this.#overdueSeen || !areEqual(this.#overdueSeen.forcedId, forcedId))
      this.#overdueSeen = { forcedId, highest };
    return timestamp <= time && number < this.#overdueSeen.highest;
  }

  /** How the block breaks the rules for forced transactions, if it does. */
  #faultOf({ header, transactions }: Block): string | undefined {
    const { node } = this.#options;
    // With a lower limit, forced transactions would no longer fit.
    if (header.gasLimit !== node.chain.head.gasLimit) return "changes the gas limit";
    const { forcedId } = bitcoinReferenceOf(header);
    // Any other id is for a block that Bitcoin has undone, or repeats one.
    if (!forcedId || !isWaiting(this.#store, forcedId)) return undefined;
    const { forcedId: next, raw } = firstForced(this.#store) as ForcedTransaction;
    if (!areEqual(forcedId, next)) return `skips the forced transaction ${toHex(keccak256(raw))}`;
    if (areEqual(transactions[0]?.encoded ?? EMPTY, raw) || decideInclusion(node, raw, header.timestamp) === "drop")
      return undefined;
    return `drops the forced transaction ${toHex(keccak256(raw))}, which it must not`;
  }

  #overdue(minedAt = Number.POSITIVE_INFINITY): ForcedTransaction | undefined {
    const first = this.#checks && firstForced(this.#store);
    if (!first) return undefined;
    const height = Math.min(heightRead(this.#store), minedAt - (this.#checks?.confirmations ?? 1));
    return first.due <= height ? first : undefined;
  }

  #draftOf({ withdrawals = [] }: Pick<Block, "withdrawals">): Draft {
    const draft = new Draft(this.#store);
    for (const credit of withdrawals) enterCredit(draft, this.#rules, credit, this.#firstKnown);
    return draft;
  }

  #enter(header: Header, draft: Draft): void {
    const { reader } = this.#options.node.chain;
    for (const withdrawal of this.#rollup.withdrawalsAt(header.number)) enterWithdrawal(draft, this.#rules, withdrawal);
    const changes = [...draft.takePart(), ...(this.#checks ? forcedQueueChanges(header) : [])];
    const height = Number(header.number);
    if (changes.length === 0 && height % SAVE_EVERY_BLOCKS !== 0) return;
    const needed = Math.max(this.#progress.needed, this.#checks ? neededHeight(header) : 0);
    this.#progress = { ...this.#progress, height, hash: toHex(reader.hashAt(header.number) ?? EMPTY), needed };
    this.#store.write([...changes, [names.progress, encodeJson(this.#progress)]]);
    if (!this.#checks) {
      this.#checks = checksIn(this.#store);
      if (this.#checks) this.#failure = READING;
    }
    // While old blocks are entered, the state has withdrawals that the store lacks.
    if (header.number === this.#rollup.head()) this.#compare();
  }

  #compare(): void {
    const draft = new Draft(this.#store);
    this.#deficit = deficitOf(draft, this.#withdrawalRange(this.#checks));
    if (draft.size > 0) this.#store.write(draft.takePart());
  }

  get #firstKnown(): bigint {
    return firstWithdrawal(this.#store) ?? this.#rollup.count();
  }

  #withdrawalRange(checks: Activation | undefined) {
    const [known, open] = [this.#firstKnown, BigInt(checks?.withdrawal ?? 0)];
    return { first: known > open ? known : open, end: this.#rollup.count() };
  }

  #describe({ gwei, example }: Deficit): string {
    const basis = this.#checks ? `up to its block ${heightRead(this.#store)}` : "and the checks are not on";
    const fault = `the rollup has ${inSatoshis(gwei)} satoshis more than Bitcoin backs, ${basis}: ${example}.`;
    const remedy = `The sequencers' key may be stolen. Only if you know that Bitcoin has undone deposits of that amount for good, deposit it for the account ${toHex(COVER_ACCOUNT)}.`;
    return this.#checks ? `${fault} ${remedy}` : fault;
  }

  /** What is wrong with the blocks that the chain has already, apart from deadlines. */
  get rejection(): BlockRejectedError | undefined {
    const [checks, deficit] = [this.#checks, this.#deficit];
    if (!deficit) return undefined;
    if (checks && (this.#failure === READING || heightRead(this.#store) < this.#progress.needed))
      return new BlockRejectedError(
        "missing",
        `Credits are not checked yet: ${this.#failure ?? lacks(this.#progress.needed, checks)}`,
      );
    return new BlockRejectedError("invalid", `The chain is refused: ${this.#describe(deficit)}`);
  }

  /** Why the store may lack blocks of Bitcoin. Undefined if it had all at the last update, or the checks are off. */
  get failure(): string | undefined {
    return this.#checks && this.#failure;
  }

  /** Why `admit` rejected the last block, if it did. */
  get lastRejection(): BlockRejectedError | undefined {
    return this.#lastRejection;
  }

  get status(): CheckStatus {
    const [checks, { trustedTo }] = [this.#checks, this.#progress];
    return {
      ...this.#verdict(),
      uncheckedSatoshis: inSatoshis(amountIn(this.#store, names.unchecked)),
      ...(trustedTo !== undefined && { claimsTrustedTo: trustedTo }),
      ...(checks && {
        confirmations: checks.confirmations,
        bitcoinHeight: heightRead(this.#store),
        depositScript: toHex(depositScript(this.#store, checks)),
      }),
    };
  }

  #verdict(): Pick<CheckStatus, "state" | "reason"> {
    const rejection = this.rejection ?? this.#lastRejection;
    if (rejection) return { state: rejection.code === "invalid" ? "refused" : "waiting", reason: rejection.message };
    if (!this.#checks) return { state: "off", reason: "no block that this node has seen switches the checks on" };
    if (this.#failure !== undefined) return { state: "waiting", reason: this.#failure };
    const overdue = this.#overdue();
    return overdue ? { state: "waiting", reason: overdueReason(overdue) } : { state: "checked" };
  }
}

const inSatoshis = (gwei: bigint): number => Number(gwei) / Number(GWEI_PER_SATOSHI);

const lacks = (height: number, { confirmations }: Activation): string =>
  `this node's Bitcoin node lacks block ${height} with ${confirmations} confirmations`;

const overdueReason = ({ raw, height, due }: ForcedTransaction): string =>
  `the chain leaves out the forced transaction ${toHex(keccak256(raw))} of Bitcoin's block ${height}, which was due at block ${due}. It goes on once the sequencers have dealt with it.`;
