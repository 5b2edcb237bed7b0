/**
 * Decides whether a transaction may enter the mempool. Checks in this order: the transaction by itself, the coins it
 * spends, its fee, its unconfirmed ancestors and descendants, and what it replaces. Its scripts come last, because they
 * cost most. Nothing changes here. The order and the reject reasons are Bitcoin Core's.
 */
import type { ChainView, Coin } from "../chain/types.ts";
import { isFinal } from "../consensus/locks.ts";
import { checkSpend, locksSatisfied, scriptsOf } from "../consensus/spend-checks.ts";
import { checkTransaction } from "../consensus/transaction-checks.ts";
import { hashKey, hashText } from "../primitives/hash.ts";
import {
  baseSize,
  hasWitness,
  isCoinbase,
  type OutPoint,
  type Transaction,
  txid,
  wtxid,
} from "../primitives/transaction.ts";
import { blockFailure, relayFailure } from "../script/error-text.ts";
import { standardFlags } from "../script/flags.ts";
import { isPayToAnchor, isPayToScriptHash, witnessProgram } from "../script/programs.ts";
import { sigOpCost } from "../script/sigops.ts";
import { PoolEntry } from "./graph/entry.ts";
import type { PoolGraph } from "./graph/graph.ts";
import { withDescendants } from "./graph/relatives.ts";
import { feeAt } from "./policy/fee-rate.ts";
import { checkReplacement, checkSignals } from "./policy/replacement.ts";
import { checkStandard, checkStandardInputs } from "./policy/standard.ts";
import { checkTruc, isTruc, TRUC_VIOLATION } from "./policy/truc.ts";
import type { AcceptOptions, AcceptResult, MempoolPolicy } from "./types.ts";
import type { ScriptFault, ScriptVerifier } from "./verify.ts";

const MAX_SIGOP_COST = 16_000;
/** Without its witness, a smaller transaction could be mistaken for an inner node of a merkle tree. */
const MIN_BASE_BYTES = 65;

/**
 * Bitcoin Core's CPFP carve-out, an exception for contracts between two parties: one party can't keep the other from
 * raising the fee by spending its own output as often as is allowed. So each transaction may have one more small child.
 */
const CARVE_OUT = { descendants: 1, vbytes: 10_000, ancestors: 1 } as const;
const NO_ALLOWANCE = { descendants: 0, vbytes: 0 } as const;

export interface AdmissionDependencies {
  readonly chain: ChainView;
  readonly graph: PoolGraph;
  readonly policy: MempoolPolicy;
  readonly scripts: ScriptVerifier;
  readonly now: () => number;
  /** The fee rate that a full pool demands now, in satoshis per 1000 virtual bytes; 0 while it has room. */
  readonly rollingMinimum: () => number;
  /** A transaction's fee delta, from `prioritisetransaction`. */
  readonly feeDelta: (txid: Buffer) => number;
}

export interface Admitted {
  readonly ok: true;
  readonly entry: PoolEntry;
  readonly replaced: ReadonlySet<PoolEntry>;
}

export type AcceptFailure = Exclude<AcceptResult, { readonly ok: true }>;

type Rejected = Extract<AcceptResult, { readonly kind: "rejected" }>;

export const refused = (reason: string, detail = "", isInvalid = false): Rejected => ({
  ok: false,
  kind: "rejected",
  reason,
  detail,
  isInvalid,
});

export class Admission {
  readonly #deps: AdmissionDependencies;
  /** While a package is validated: its transactions before the current one, by transaction id. */
  #earlierInPackage: ReadonlyMap<string, Transaction> | undefined;

  constructor(deps: AdmissionDependencies) {
    this.#deps = deps;
  }

  validate(tx: Transaction, options: AcceptOptions = {}): Admitted | AcceptFailure {
    const result = this.#preChecks(tx, options);
    return result.ok ? (this.validateScripts(result.entry) ?? result) : result;
  }

  validateScripts(entry: PoolEntry): AcceptFailure | undefined {
    return refusalOf(entry, this.#deps.scripts.verifyScripts(entry.tx, entry.coins));
  }

  /**
   * Runs all checks except scripts on a transaction that may spend from earlier ones of its package. Call
   * `validateScripts` once all of them have passed.
   */
  validateWith(
    earlierInPackage: readonly Transaction[],
    tx: Transaction,
    options: AcceptOptions,
  ): Admitted | AcceptFailure {
    this.#earlierInPackage = new Map(earlierInPackage.map((each) => [hashKey(txid(each)), each]));
    try {
      return this.#preChecks(tx, options);
    } finally {
      this.#earlierInPackage = undefined;
    }
  }

  /**
   * Has worker threads check the scripts of a transaction that passes all other checks. `validate` then finds the
   * result in the cache and repeats only the other checks, whose results may have changed meanwhile.
   *
   * Returns a refusal if a script is invalid. Returns undefined if they are all valid, or if another check fails, which
   * `validate` reports.
   */
  async prevalidateScripts(tx: Transaction, options: AcceptOptions = {}): Promise<AcceptFailure | undefined> {
    const result = this.#preChecks(tx, options);
    if (!result.ok) return undefined;
    return refusalOf(result.entry, await this.#deps.scripts.verifyAhead(tx, result.entry.coins));
  }

  #preChecks(tx: Transaction, options: AcceptOptions): Admitted | AcceptFailure {
    const failure = this.#checkWithoutCoins(tx) ?? this.#checkDuplicate(tx);
    if (failure) return failure;
    const { graph, policy } = this.#deps;
    const conflicts = new Set(tx.inputs.flatMap(({ prevout }) => graph.spender(prevout) ?? []));
    const notReplaceable = checkSignals(conflicts, policy);
    if (notReplaceable) return refused(notReplaceable.reason, notReplaceable.detail);
    const coins = this.#coins(tx);
    if ("ok" in coins) return coins;
    const entry = this.entryOf(tx, coins);
    if ("ok" in entry) return entry;
    const result = this.#checkFees(entry, options) ?? this.#checkLimits(entry, conflicts);
    const { maxFeeRate = 0 } = options;
    const isTooMuch = result.ok && maxFeeRate > 0 && entry.fee > feeAt(maxFeeRate, entry.vsize);
    return isTooMuch ? refused("max-fee-exceeded") : result;
  }

  /**
   * Creates the entry of a transaction whose coins are known. Checks what it spends, but neither fees nor scripts.
   *
   * For a transaction from a disconnected block, set `returningFrom` to that block's height. Its locks and the maturity
   * of coinbases are then checked only after the reorganisation.
   */
  entryOf(
    tx: Transaction,
    coins: readonly Coin[],
    { returningFrom }: { readonly returningFrom?: number } = {},
  ): PoolEntry | AcceptFailure {
    const { chain, policy, now, feeDelta } = this.#deps;
    const { tip } = chain;
    const isReturning = returningFrom !== undefined;
    if (!isReturning && !locksSatisfied(tx, coins, tip)) return refused("non-BIP68-final");
    const height = isReturning ? Number.POSITIVE_INFINITY : tip.height + 1;
    const fee = checkSpend(chain.network, tx, coins, height);
    if (typeof fee !== "number") return refused(fee.reason, fee.detail, fee.blame === "consensus");
    if (policy.requireStandard) {
      const reason = checkStandardInputs(tx, coins);
      if (reason) return refused(reason);
    }
    const sigopCost = sigOpCost(tx, scriptsOf(coins), standardFlags);
    if (sigopCost > MAX_SIGOP_COST) return refused("bad-txns-too-many-sigops", String(sigopCost));
    const entry = new PoolEntry({
      tx,
      coins,
      fee,
      sigopCost,
      bytesPerSigop: policy.bytesPerSigop,
      time: now(),
      height: isReturning ? returningFrom - 1 : tip.height,
    });
    entry.feeDelta = feeDelta(entry.txid);
    entry.ancestors.fees = entry.modifiedFee;
    entry.descendants.fees = entry.modifiedFee;
    return entry;
  }

  /** Looks up an output in the pool or the chain, even if a transaction in the pool already spends it. */
  coinOf(outpoint: OutPoint): Coin | undefined {
    const { chain, graph } = this.#deps;
    const parent = graph.get(outpoint.hash)?.tx ?? this.#earlierInPackage?.get(hashKey(outpoint.hash));
    const output = parent?.outputs[outpoint.index];
    // Treat it as part of the next block, the earliest that could contain it.
    if (output) return { ...output, height: chain.tip.height + 1, isCoinbase: false };
    return chain.coin(outpoint);
  }

  #checkWithoutCoins(tx: Transaction): AcceptFailure | undefined {
    const { policy, chain } = this.#deps;
    const failure = checkTransaction(tx);
    if (failure) return refused(failure.reason, failure.detail, true);
    if (isCoinbase(tx)) return refused("coinbase", "", true);
    if (policy.requireStandard) {
      const reason = checkStandard(tx, policy);
      if (reason) return refused(reason);
    }
    if (baseSize(tx) < MIN_BASE_BYTES) return refused("tx-size-small");
    const { tip } = chain;
    return isFinal(tx, tip.height + 1, chain.medianTimePast(tip)) ? undefined : refused("non-final");
  }

  #checkDuplicate(tx: Transaction): AcceptFailure | undefined {
    const { graph } = this.#deps;
    if (graph.getByWtxid(wtxid(tx))) return refused("txn-already-in-mempool");
    return graph.get(txid(tx)) ? refused("txn-same-nonwitness-data-in-mempool") : undefined;
  }

  #coins(tx: Transaction): readonly Coin[] | AcceptFailure {
    const { chain } = this.#deps;
    const coins: Coin[] = [];
    const missing = new Map<string, Buffer>();
    for (const { prevout } of tx.inputs) {
      const coin = this.coinOf(prevout);
      if (coin) coins.push(coin);
      else missing.set(prevout.hash.toString("latin1"), prevout.hash);
    }
    if (missing.size === 0) return coins;
    const hash = txid(tx);
    const isConfirmed = tx.outputs.some((_, index) => chain.coin({ hash, index }));
    if (isConfirmed) return refused("txn-already-known");
    return { ok: false, kind: "orphan", reason: "missing-inputs", missing: [...missing.values()] };
  }

  #checkFees(entry: PoolEntry, { ignoreRollingMinimum }: AcceptOptions): AcceptFailure | undefined {
    const { policy, rollingMinimum } = this.#deps;
    const fee = entry.modifiedFee;
    const rolling = ignoreRollingMinimum ? 0 : feeAt(rollingMinimum(), entry.vsize);
    if (fee < rolling) return refused("mempool min fee not met", `${fee} < ${rolling}`);
    const relay = feeAt(policy.minRelayFeeRate, entry.vsize);
    // The only child of a TRUC transaction is cheap to replace, so it may pay the whole fee.
    const isPaidFor = ignoreRollingMinimum === true && isTruc(entry.tx);
    return fee < relay && !isPaidFor ? refused("min relay fee not met", `${fee} < ${relay}`) : undefined;
  }

  #checkLimits(entry: PoolEntry, conflicts: ReadonlySet<PoolEntry>): Admitted | AcceptFailure {
    const { graph } = this.#deps;
    const tooLong = this.exceededChainLimit(entry, withDescendants(conflicts));
    if (tooLong) return refused("too-long-mempool-chain", tooLong);
    const ancestors = graph.ancestorsOf(entry.tx.inputs) as Set<PoolEntry>;
    const truc = checkTruc(entry, ancestors, conflicts);
    if (!truc) return this.#checkReplacement(entry, ancestors, conflicts);
    // A TRUC transaction may evict its parent's only other child, unless it comes in a package.
    if (!truc.sibling || this.#earlierInPackage) return refused(TRUC_VIOLATION, truc.detail);
    const result = this.#checkReplacement(entry, ancestors, new Set([...conflicts, truc.sibling]));
    return result.ok ? result : { ...result, reason: `${result.reason} (including sibling eviction)` };
  }

  #checkReplacement(
    entry: PoolEntry,
    ancestors: ReadonlySet<PoolEntry>,
    conflicts: ReadonlySet<PoolEntry>,
  ): Admitted | Rejected {
    const { graph, policy } = this.#deps;
    const replaced = withDescendants(conflicts);
    const fault =
      conflicts.size > 0 && checkReplacement({ candidate: entry, conflicts, replaced, ancestors }, graph, policy);
    return fault ? refused(fault.reason, fault.detail) : { ok: true, entry, replaced };
  }

  /** Which ancestor or descendant limit an entry would exceed, if any. `replaced` are about to leave the pool. */
  exceededChainLimit(entry: PoolEntry, replaced: ReadonlySet<PoolEntry> = new Set()): string | undefined {
    const { graph, policy } = this.#deps;
    const ancestors = graph.ancestorsOf(entry.tx.inputs, policy.maxAncestors - 1);
    if (!ancestors) return `too many unconfirmed ancestors [limit: ${policy.maxAncestors}]`;
    const fault = this.#checkPackageTotals(entry, ancestors, replaced);
    return fault && !isTruc(entry.tx) ? this.#checkPackageTotals(entry, ancestors, replaced, CARVE_OUT) : fault;
  }

  /** Checks the ancestor and descendant limits, raised by `carveOut` if the entry qualifies for it. */
  #checkPackageTotals(
    entry: PoolEntry,
    ancestors: Set<PoolEntry>,
    replaced: ReadonlySet<PoolEntry>,
    carveOut?: typeof CARVE_OUT,
  ): string | undefined {
    const { policy } = this.#deps;
    const allowance =
      carveOut && entry.vsize <= carveOut.vbytes && ancestors.size <= carveOut.ancestors ? carveOut : NO_ALLOWANCE;
    const maxDescendants = policy.maxDescendants + allowance.descendants;
    const maxVbytes = policy.maxDescendantVbytes + allowance.vbytes;
    let vsize = entry.vsize;
    for (const ancestor of ancestors) {
      vsize += ancestor.vsize;
      let { count, vsize: descendantVbytes } = ancestor.descendants;
      if (replaced.size > 0) {
        for (const other of withDescendants([ancestor])) {
          if (!replaced.has(other)) continue;
          count--;
          descendantVbytes -= other.vsize;
        }
      }
      if (count + 1 > maxDescendants) return `too many descendants [limit: ${policy.maxDescendants}]`;
      if (descendantVbytes + entry.vsize > maxVbytes)
        return `exceeds descendant size limit for tx ${hashText(ancestor.txid)}`;
    }
    return vsize > policy.maxAncestorVbytes ? "exceeds ancestor size limit" : undefined;
  }
}

function refusalOf(entry: PoolEntry, fault: ScriptFault | undefined): AcceptFailure | undefined {
  if (!fault) return undefined;
  const reason = fault.isConsensus ? blockFailure(fault.error) : relayFailure(fault.error);
  const isStripped = lacksWitness(entry);
  const refusal = refused(reason, `input ${fault.input}`, fault.isConsensus && !isStripped);
  return isStripped ? { ...refusal, lacksWitness: true } : refusal;
}

/** Whether a needed witness is missing. Nodes from before segwit relay valid transactions without witnesses. */
const lacksWitness = ({ tx, coins }: PoolEntry): boolean =>
  !hasWitness(tx) && coins.some(({ script }, i) => needsWitness(script, tx.inputs[i]?.script));

/** Whether the output is a witness program, or a P2SH whose input reveals a witness program (BIP 141). */
function needsWitness(script: Buffer, spending: Buffer | undefined): boolean {
  if (isPayToScriptHash(script)) return spending !== undefined && witnessProgram(spending.subarray(1)) !== undefined;
  return witnessProgram(script) !== undefined && !isPayToAnchor(script);
}
