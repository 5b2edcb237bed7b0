/**
 * Validates the rollup's blocks against Bitcoin ("the checks"), for nodes, signers and the rebuild alike. Once the
 * sequencers have activated this by a message in the chain (`records/activation.ts`), a block is accepted only if:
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
import { COVER_ACCOUNT } from "../bridge/deposits/deposits.ts";
import { Draft, decodeJson, encodeJson, type YieldNow } from "../bridge/ledger/draft.ts";
import { scriptOf } from "../bridge/ledger/payout.ts";
import { type RollupView, rollupOf } from "../bridge/ledger/rollup.ts";
import { BlockRejectedError } from "../errors.ts";
import { decideInclusion } from "../forced/inclusion.ts";
import { type ForcedTransaction, firstForced, forcedQueueChanges, isWaiting, neededHeight } from "../forced/queue.ts";
import { bitcoinReferenceOf } from "../leader/epoch.ts";
import { type Activation, activationIn } from "../records/activation.ts";
import { firstHeight } from "../records/first-height.ts";
import { GWEI_PER_SATOSHI } from "../records/mints.ts";
import { isActive } from "../rules/rules.ts";
import { amountIn, type CheckerStore, checkerStoreIn, type Deficit, deficitOf, names } from "./accounting.ts";
import { depositScript, readToTip, scannedHeight } from "./bitcoin.ts";
import { applyMint, applyWithdrawal, firstWithdrawal, type MintRules } from "./mints.ts";

export interface CheckSettings {
  /** See `MintRules.isRequired`. Default: false. */
  readonly isRequired?: boolean | undefined;
  /** The network's test coins. Default: none. */
  readonly testCoins?: bigint | undefined;
  /** For signers and `rebuild`: see `isSignersToPay`. It applies to withdrawals under the rule `takeover`. */
  readonly mustPay?: (number: bigint, script: Bytes) => boolean;
}

export interface CheckerOptions extends CheckSettings, Partial<Pick<MintRules, "scriptOf">> {
  readonly node: ChainNode;
  /** The checker's records have a prefix of their own. */
  readonly records: CheckerStore;
  /** With all its blocks, confirmed or not. */
  readonly bitcoin: BlockSource;
  readonly yieldNow?: YieldNow;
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

/** How far the checker has indexed the rollup's blocks. */
interface CheckerProgress {
  /** The last block in the store. */
  readonly height: number;
  readonly hash: string;
  /** The highest Bitcoin height that any indexed block refers to. Bitcoin must be read that far to judge them. */
  readonly needed: number;
  /** See `CheckStatus.claimsTrustedTo`. */
  readonly trustedTo?: number;
}

/** Blocks that change nothing in the store are saved only now and then. */
const SAVE_EVERY_BLOCKS = 256;
/** After this many blocks without an activation message, assume that there is none. More than a restart rereads. */
const ACTIVATION_SEARCH_BLOCKS = 2 * SAVE_EVERY_BLOCKS;
const READING_BITCOIN = "it is reading Bitcoin's blocks";

export class Checker {
  readonly #options: CheckerOptions;
  readonly #store: CheckerStore;
  readonly #rules: MintRules;
  readonly #rollup: RollupView;
  readonly #yieldNow: YieldNow;
  #progress: CheckerProgress = { height: 0, hash: "", needed: 0 };
  #activation: Activation | undefined;
  #deficit: Deficit | undefined;
  /** Why the store may lack blocks of Bitcoin. */
  #failure: string | undefined = "it has not asked its Bitcoin node yet";
  #lastRejection: BlockRejectedError | undefined;
  /** The overdue forced transaction, and the rollup's highest known block when it was first found overdue. */
  #overdueSeen: { readonly forcedId: Bytes; readonly highest: bigint } | undefined;
  #updating: Promise<void> | undefined;

  constructor(options: CheckerOptions) {
    const { isRequired = false, testCoins = 0n, node, records, yieldNow = () => setImmediate() } = options;
    this.#options = options;
    this.#store = checkerStoreIn(records);
    this.#rollup = rollupOf(node.chain);
    this.#yieldNow = yieldNow;
    const scripts = options.scriptOf ?? ((address, chain) => scriptOf(address, networkOf(chain)));
    const mustPay = (number: bigint, script: Bytes, height: bigint) =>
      options.mustPay?.(number, script) === true && isActive(node.chain, "takeover", height);
    this.#rules = { isRequired, testGwei: testCoins * 10n ** 9n, scriptOf: scripts, mustPay };
  }

  /**
   * Indexes the blocks that were added to the chain without this checker. Call it first. If that takes long and the
   * checks seem to be off, it calls `mayFollow`: the chain may then grow meanwhile, and those blocks are indexed too.
   */
  async resume(mayFollow?: () => void): Promise<void> {
    const { chain } = this.#options.node;
    const savedProgress = this.#store.get(names.progress);
    if (savedProgress) this.#progress = decodeJson(savedProgress);
    // The store may be ahead of the chain after a crash, or lack blocks that are pruned by now.
    if (savedProgress && toHex(chain.reader.hashAt(BigInt(this.#progress.height)) ?? EMPTY) !== this.#progress.hash)
      await this.forget();
    this.#activation = activationIn(this.#store);
    const first = Math.max(this.#progress.height + 1, Number(firstHeight(chain)));
    for (let height = BigInt(first); height <= chain.head.number; height++) {
      // If pruning has overtaken this loop, the store would have a gap.
      if (!this.#indexStoredBlock(height) && height < firstHeight(chain)) return this.resume();
      if (Number(height) === first + ACTIVATION_SEARCH_BLOCKS && !this.#activation && !this.#rules.isRequired)
        mayFollow?.();
      if (height % 64n === 0n) await this.#yieldNow();
    }
    this.#updateDeficit();
  }

  /** Decodes only the header of a block without mints. Returns false if the chain lacks the block. */
  #indexStoredBlock(height: bigint): boolean {
    const { reader } = this.#options.node.chain;
    const hash = reader.hashAt(height);
    const header = hash && reader.header(hash);
    if (!header) return false;
    if (bitcoinReferenceOf(header).forcedId) this.#progress = { ...this.#progress, trustedTo: Number(height) };
    const hasMints = !areEqual(header.withdrawalsRoot ?? EMPTY_ROOT, EMPTY_ROOT);
    // It is too late to refuse this block, and `mustPay` may not have read Bitcoin yet.
    const rules = { ...this.#rules, mustPay: () => false };
    this.#indexBlock(header, this.#draftOf((hasMints && reader.block(hash)) || {}, rules));
    return true;
  }

  /** Removes all of the checker's records. */
  async forget(): Promise<void> {
    // No block has this hash, so after a crash `resume` finishes the deletion.
    this.#store.write([[names.progress, encodeJson({ height: 0, hash: "forgetting" })]]);
    for (; ; await this.#yieldNow()) {
      const entries = [...this.#store.list("", { limit: 1_000 })].filter(([name]) => name !== names.progress);
      if (entries.length === 0) break;
      this.#store.write(entries.map(([name]) => [name, undefined]));
    }
    this.#store.write([[names.progress, undefined]]);
    this.#progress = { height: 0, hash: "", needed: 0 };
  }

  /** Reads Bitcoin up to its tip. Trouble with the Bitcoin node goes into the status. */
  update(): Promise<void> {
    this.#updating ??= this.#readBitcoin().finally(() => {
      this.#updating = undefined;
    });
    return this.#updating;
  }

  async #readBitcoin(): Promise<void> {
    const activation = this.#activation;
    if (!activation) return;
    const { bitcoin: allBlocks, node } = this.#options;
    const bitcoin = confirmed(allBlocks, activation.confirmations);
    const options = {
      store: this.#store,
      activation,
      bitcoin,
      chainId: node.chain.reader.chainId,
      yieldNow: this.#yieldNow,
    };
    try {
      const chainIdentity = `${(await allBlocks.tip()).chain} ${await allBlocks.hashAt(0)}`;
      if (chainIdentity !== activation.chain)
        throw new BitcoinError("foreign", `its Bitcoin node has the chain ${chainIdentity}, not ${activation.chain}`);
      await readToTip(options, () => this.#updateDeficit());
      const needed = Math.max(scannedHeight(this.#store), activation.from - 1);
      this.#failure = (await bitcoin.tip()).height < needed ? missingBlockReason(needed, activation) : undefined;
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
    return () => this.#indexBlock(block.header, draft);
  }

  #rejectionOf(block: Block, draft: Draft, options: AdmitOptions): BlockRejectedError | undefined {
    const { header } = block;
    const activation = draft.size > 0 ? activationIn(draft) : this.#activation;
    const name = `Block ${header.number}`;
    const needed = activation ? Math.max(neededHeight(header), this.#deficit ? this.#progress.needed : 0) : 0;
    if (this.#activation && (this.#failure === READING_BITCOIN || (needed > 0 && needed > scannedHeight(this.#store))))
      return new BlockRejectedError(
        "missing",
        `${name} waits: ${this.#failure ?? missingBlockReason(needed, this.#activation)}`,
      );
    const deficit = draft.size > 0 ? deficitOf(draft, this.#withdrawalRange(activation)) : this.#deficit;
    if (deficit) return new BlockRejectedError("invalid", `${name} is refused: ${this.#describe(deficit)}`);
    if (!this.#activation) return undefined;
    const fault = this.#forcedViolationOf(block);
    if (fault) return new BlockRejectedError("invalid", `${name} is refused: it ${fault}.`);
    const overdue = this.#overdueForced(options.minedAt);
    const mayOmit = (forced: ForcedTransaction) =>
      this.#predatesForced(header, forced, options.highest) ||
      areEqual(bitcoinReferenceOf(header).forcedId ?? EMPTY, forced.forcedId) ||
      options.isHandledLater?.(forced.forcedId);
    if (!overdue || mayOmit(overdue)) return undefined;
    return new BlockRejectedError("invalid", `${name} is refused: ${overdueReason(overdue)}`, overdue.forcedId);
  }

  /**
   * Lets a node catch up on the blocks from before a forced transaction. The sequencers choose the timestamps, so this is
   * never true of a block that has appeared since the node found the transaction overdue.
   */
  #predatesForced({ number, timestamp }: Header, { forcedId, time }: ForcedTransaction, highest = number): boolean {
    if (!this.#overdueSeen || !areEqual(this.#overdueSeen.forcedId, forcedId))
      this.#overdueSeen = { forcedId, highest };
    return timestamp <= time && number < this.#overdueSeen.highest;
  }

  /** How the block breaks the rules for forced transactions, if it does. */
  #forcedViolationOf({ header, transactions }: Block): string | undefined {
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

  #overdueForced(minedAt = Number.POSITIVE_INFINITY): ForcedTransaction | undefined {
    const first = this.#activation && firstForced(this.#store);
    if (!first) return undefined;
    const height = Math.min(scannedHeight(this.#store), minedAt - (this.#activation?.confirmations ?? 1));
    return first.due <= height ? first : undefined;
  }

  #draftOf({ withdrawals = [] }: Pick<Block, "withdrawals">, rules = this.#rules): Draft {
    const draft = new Draft(this.#store);
    for (const mint of withdrawals) applyMint(draft, rules, mint, this.#firstKnownWithdrawal);
    return draft;
  }

  #indexBlock(header: Header, draft: Draft): void {
    const { reader } = this.#options.node.chain;
    for (const withdrawal of this.#rollup.withdrawalsAt(header.number)) applyWithdrawal(draft, this.#rules, withdrawal);
    const changes = [...draft.drainChanges(), ...(this.#activation ? forcedQueueChanges(header) : [])];
    const height = Number(header.number);
    if (changes.length === 0 && height % SAVE_EVERY_BLOCKS !== 0) return;
    const needed = Math.max(this.#progress.needed, this.#activation ? neededHeight(header) : 0);
    this.#progress = { ...this.#progress, height, hash: toHex(reader.hashAt(header.number) ?? EMPTY), needed };
    this.#store.write([...changes, [names.progress, encodeJson(this.#progress)]]);
    if (!this.#activation) {
      this.#activation = activationIn(this.#store);
      if (this.#activation) this.#failure = READING_BITCOIN;
    }
    // While old blocks are indexed, the state has withdrawals that the store lacks.
    if (header.number === this.#rollup.head()) this.#updateDeficit();
  }

  #updateDeficit(): void {
    const draft = new Draft(this.#store);
    this.#deficit = deficitOf(draft, this.#withdrawalRange(this.#activation));
    if (draft.size > 0) this.#store.write(draft.drainChanges());
  }

  get #firstKnownWithdrawal(): bigint {
    return firstWithdrawal(this.#store) ?? this.#rollup.count();
  }

  #withdrawalRange(activation: Activation | undefined) {
    const [firstKnown, firstUnpaid] = [this.#firstKnownWithdrawal, BigInt(activation?.withdrawal ?? 0)];
    return { first: firstKnown > firstUnpaid ? firstKnown : firstUnpaid, end: this.#rollup.count() };
  }

  #describe({ gwei, example }: Deficit): string {
    const basis = this.#activation ? `up to its block ${scannedHeight(this.#store)}` : "and the checks are not on";
    const fault = `the rollup has ${inSatoshis(gwei)} satoshis more than Bitcoin backs, ${basis}: ${example}.`;
    const remedy = `The sequencers' key may be stolen. Only if you know that a Bitcoin reorg has undone deposits of that amount for good, deposit it for the account ${toHex(COVER_ACCOUNT)}.`;
    return this.#activation ? `${fault} ${remedy}` : fault;
  }

  /** What is wrong with the blocks that the chain has already, apart from deadlines. */
  get rejection(): BlockRejectedError | undefined {
    const [activation, deficit] = [this.#activation, this.#deficit];
    if (!deficit) return undefined;
    if (activation && (this.#failure === READING_BITCOIN || scannedHeight(this.#store) < this.#progress.needed))
      return new BlockRejectedError(
        "missing",
        `Credits are not checked yet: ${this.#failure ?? missingBlockReason(this.#progress.needed, activation)}`,
      );
    return new BlockRejectedError("invalid", `The chain is refused: ${this.#describe(deficit)}`);
  }

  /** Why the store may lack blocks of Bitcoin. Undefined if it had all at the last update, or the checks are off. */
  get failure(): string | undefined {
    return this.#activation && this.#failure;
  }

  /** The first read of Bitcoin follows the activation message. No block is admitted until it has ended or failed. */
  get phase(): "inactive" | "first-read" | "active" {
    if (!this.#activation) return "inactive";
    return this.#failure === READING_BITCOIN ? "first-read" : "active";
  }

  /** The oldest forced transaction that the chain lacks, if it is overdue. */
  get overdue(): ForcedTransaction | undefined {
    return this.#overdueForced();
  }

  /** Why `admit` rejected the last block, if it did. */
  get lastRejection(): BlockRejectedError | undefined {
    return this.#lastRejection;
  }

  get status(): CheckStatus {
    const [activation, { trustedTo }] = [this.#activation, this.#progress];
    return {
      ...this.#verdict(),
      uncheckedSatoshis: inSatoshis(amountIn(this.#store, names.unchecked)),
      ...(trustedTo !== undefined && { claimsTrustedTo: trustedTo }),
      ...(activation && {
        confirmations: activation.confirmations,
        bitcoinHeight: scannedHeight(this.#store),
        depositScript: toHex(depositScript(this.#store, activation)),
      }),
    };
  }

  #verdict(): Pick<CheckStatus, "state" | "reason"> {
    const rejection = this.rejection ?? this.#lastRejection;
    if (rejection) return { state: rejection.code === "invalid" ? "refused" : "waiting", reason: rejection.message };
    if (!this.#activation) return { state: "off", reason: "no block that this node has seen switches the checks on" };
    if (this.#failure !== undefined) return { state: "waiting", reason: this.#failure };
    const overdue = this.#overdueForced();
    return overdue ? { state: "waiting", reason: overdueReason(overdue) } : { state: "checked" };
  }
}

const inSatoshis = (gwei: bigint): number => Number(gwei) / Number(GWEI_PER_SATOSHI);

const missingBlockReason = (height: number, { confirmations }: Activation): string =>
  `this node's Bitcoin node lacks block ${height} with ${confirmations} confirmations`;

const overdueReason = ({ raw, height, due }: ForcedTransaction): string =>
  `the chain leaves out the forced transaction ${toHex(keccak256(raw))} of Bitcoin's block ${height}, which was due at block ${due}. It goes on once the sequencers have dealt with it.`;
