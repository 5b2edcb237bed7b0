/**
 * The keys of all records in the sequencers' replicated database, and their writers. They are on disk: keep them.
 *
 * @format mojave: The sequencers' records
 * A sequencer preserves unknown records, but does not use them.
 * @since 0.1.0: `max-transaction-gas`, `bitcoin-chain`, `undone/`, `batch-wanted`, `bridge-problem/`,
 * `bridge-upgraded`, `rescan-trail`, the `rescanned-` records, `policy`, `minimum-tip`, `throttled`, `post/` and
 * `head/`. Previews drop the new fields of each transaction in `settlement`.
 * @since 0.1.0: `bridge-totals`, `withdrawal/`, `due/`, `ended/`, `pending/`, `mined/`, `spent/`, `merge-fee/`,
 * `unmatched/`, `next-indexed-withdrawal`, the `-deposit/` records, and a fourth field of `coin/`. After a preview has
 * led, a newer leader rebuilds these records.
 * @since 0.2.0: `arriving/`, `found/`, `unswept/`, `swept/`, `forward/`, `forwarded-by/`, the `-address/` records,
 * `address-slot/`, `refund/`, `refund-order/` and `accepted-refund/`. Deposit addresses and refunds begin only once the
 * record `min-version` excludes older releases.
 * @since 0.2.0: `store-id`, `rule-request`, `commitment-wait`, `payout-wait`, `lent-coins`, `wasDeferred` and
 * `limitExpiry` in `due/`, and a fee limit as the eighth field of `withdrawal/`. Older releases stop before any
 * withdrawal can have a fee limit.
 * @since 0.3.0: `stopped` (a reason, in UTF-8), `location` (`NAMESPACE/LEASE`) and `replace-order` (JSON with
 * `openUntil` or `ids`). Older releases ignore them, and keep running.
 */
import type { Records } from "./records.ts";

const DIGITS = 15;

/** Pads the number with zeros, so that sorting by name also sorts by number. */
const numbered =
  (kind: string) =>
  (number: bigint): string =>
    `${kind}/${String(number).padStart(DIGITS, "0")}`;

export const recordNames = {
  /** The sequencers' private key. The first leader creates it or reads it from its Secret. */
  key: "key",
  /** The key that an operator has given the leader, until it takes over (`leader/rotation.ts`). */
  nextKey: "next-key",
  /** The key after this many rotations. The newest one seals in place of `key`. */
  laterKey: numbered("later-key"),
  /** The rotations of the sequencers' accounts (`leader/key-history.ts`). Nodes keep it too. */
  keyHistory: "lineage",
  /** The cap on a transaction's gas, recorded with the key. Rollups that began before there was one lack it. */
  maxTransactionGas: "max-transaction-gas",
  /** The lowest `SEQUENCER_VERSION` that may run this rollup (`sequencer/version-floor.ts`). */
  minVersion: "min-version",
  /** Random hex digits that name the rollup's backups. The key can't: a new rollup may be given the same one. */
  storeId: "store-id",
  /** The settings of the whole rollup (`records/policy.ts`). */
  policy: "policy",
  /** The last change of rules that an operator has asked for (`rules/request.ts`). */
  ruleRequest: "rule-request",
  /** Why an operator has paused the sequencer, in UTF-8. Exists only while it is paused. */
  pause: "pause",
  /** The leaders that could not do their work (`leader/health.ts`). */
  stepDowns: "given-up",
  /** A block's signature, by its height (`leader/seal.ts`). Written together with the block. */
  seal: numbered("seal"),
  /** Coins that are minted for an account, from Bitcoin or from the network's beginning (`mints.ts`). */
  mint: numbered("credit"),
  /** The activation message, which makes nodes validate blocks against Bitcoin (`records/activation.ts`). */
  activation: "checks",
  /** A forced transaction that waits for a block, and one that a block has handled, by its id (`forced/queue.ts`). */
  forced: (forcedId: string) => `forced/${forcedId}`,
  handledForced: (forcedId: string) => `claimed/${forcedId}`,
  /** The place in the queue after the forced transactions of Bitcoin's block at this height. */
  forcedSlot: numbered("forced-slot"),
  /** How far Bitcoin was searched for forced transactions. */
  forcedLocator: "forced-trail",
  /** The takeovers in Bitcoin's block at this height, whether they count or not (`forced/takeovers.ts`). */
  takeover: numbered("takeover"),
  /** Why these sequencers have stopped, in UTF-8. Exists only while a takeover names others. */
  replaced: "replaced",
  /** Why these sequencers have stopped, in UTF-8. Exists only while Bitcoin contradicts them (`settlement/authority.ts`). */
  stopped: "stopped",
  /** The operator's order to replace commitments that the rollup lacks, in JSON. */
  replaceOrder: "replace-order",
  /** The namespace and the Lease of the sequencers that commit to Bitcoin, in UTF-8. */
  location: "location",
  /** The name and the genesis hash of the rollup's chain of Bitcoin, in UTF-8 (`settlement/same-chain.ts`). */
  bitcoinChain: "bitcoin-chain",
  /** The address for deposits on Bitcoin, in UTF-8. The records up to `nextWithdrawal` belong to the bridge. */
  bridgeAddress: "bridge-address",
  /** How far the bridge has read Bitcoin's blocks (`bitcoin/follow.ts`). */
  bridgeLocator: "bridge-trail",
  /** One of the bridge's coins on Bitcoin, by `ID:INDEX`. */
  coin: (outpoint: string) => `coin/${outpoint}`,
  /** The number of the mint for a deposit, by the id of its transaction on Bitcoin. */
  deposit: (id: string) => `deposit/${id}`,
  /** A coin that was spent at this height of Bitcoin, until that is final. */
  spent: (height: number, outpoint: string) => `${numbered("spent")(BigInt(height))}/${outpoint}`,
  /** A deposit that is not credited as usual, by why and by its transaction (`bridge/deposits/deposits.ts`). */
  uncredited: (why: "confirming" | "unnamed" | "undone", id: string) => `${why}-deposit/${id}`,
  /** Who is to hold the bridge's coins, in UTF-8 (`custody/setting.ts`). Without it, the sequencers' key does. */
  custody: "custody",
  /** The script of a vault, by the height of Bitcoin at which it began to take deposits (`bridge/ledger/vaults.ts`). */
  vault: numbered("vault"),
  /** The first withdrawal that is the signers' to pay, in decimal digits. */
  firstForSigners: "first-for-signers",
  /** The change output that the next multisig payout must spend, by the height of its block. */
  head: numbered("head"),
  /** A payment to an earlier vault, by `ID:INDEX` (`bridge/deposits/unswept.ts`). */
  late: (outpoint: string) => `late/${outpoint}`,
  /** Other payments outside the reserves, by `ID:INDEX`: lacking confirmations, found by a search, unspent, spent. */
  arriving: (outpoint: string) => `arriving/${outpoint}`,
  found: (outpoint: string) => `found/${outpoint}`,
  unswept: (outpoint: string) => `unswept/${outpoint}`,
  swept: (outpoint: string) => `swept/${outpoint}`,
  /** The confirmed forward of such a payment. It outlasts a reorg: another version would be credited a second time. */
  forward: (outpoint: string) => `forward/${outpoint}`,
  /** The txid of the forward of a payment that a restore or a rebuild has forgotten. Only for showing transfers. */
  forwardedBy: (outpoint: string) => `forwarded-by/${outpoint}`,
  /**
   * An account's deposit address, by its script in hex, and the ring of unpaid ones (`bridge/deposits/watch-list.ts`).
   */
  watched: (kind: "paid" | "unpaid", script: string) => `${kind}-address/${script}`,
  addressSlot: numbered("address-slot"),
  /** The address to which the operator wants a stray payment refunded, in UTF-8 (`bridge/deposits/refunds.ts`). */
  refundOrder: (id: string) => `refund-order/${id}`,
  /** The script, in hex, of a refund without an order that the operator has accepted. Only the audit reads it. */
  acceptedRefund: (id: string) => `accepted-refund/${id}`,
  /** The confirmed refund of a deposit without an account, by the deposit's transaction. */
  refund: (id: string) => `refund/${id}`,
  /** What the bridge holds and owes (`bridge/ledger/draft.ts`). */
  bridgeTotals: "bridge-totals",
  /** A withdrawal, by its number (`bridge/ledger/withdrawal-queue.ts`). */
  withdrawal: numbered("withdrawal"),
  /** The number of the next withdrawal to get such a record, and the height from which to search for it. */
  nextIndexed: "next-indexed-withdrawal",
  /** Exists until the withdrawal of this number is paid or refunded. */
  due: numbered("due"),
  /** The outcome of the withdrawal of this number: paid or refunded. */
  ended: numbered("ended"),
  /** A transaction on Bitcoin that spends the bridge's coins (`bridge/ledger/payout.ts`). Counted from 1. */
  payout: numbered("payout"),
  /** Exists while a payout, by its record's name, lacks confirmations. The height of Bitcoin since which it does. */
  pending: (payout: string) => `pending/${payout}`,
  /** A payout, by the height of Bitcoin's block that contains it and by its record's name. */
  mined: (height: number, payout: string) => `${numbered("mined")(BigInt(height))}/${payout}`,
  /**
   * The fee of a consolidation, by the withdrawal that pays it and by its payout's name (`bridge/ledger/payments.ts`).
   */
  consolidationFee: (number: bigint, payout: string) => `${numbered("merge-fee")(number)}/${payout}`,
  /** A payment on Bitcoin whose withdrawal the rollup may still get, by `ID:INDEX` of its output. */
  unmatched: (outpoint: string) => `unmatched/${outpoint}`,
  /** What is wrong with the bridge, by its kind (`bridge/problems.ts`). Exists only while there is such a problem. */
  bridgeProblem: (kind: string) => `bridge-problem/${kind}`,
  /** Exists if an earlier version has ever run the bridge. */
  bridgeUpgraded: "bridge-upgraded",
  /** How far a rescan of Bitcoin has come, and what it has found (`bridge/blocks/rescan.ts`). Exist only meanwhile. */
  rescanLocator: "rescan-trail",
  rescanned: (kind: "coin" | "deposit" | "spending" | "vault", id: string) => `rescanned-${kind}/${id}`,
  /** Only earlier versions write these two (`bridge/blocks/upgrade.ts`). */
  advance: (outpoint: string) => `advance/${outpoint}`,
  undone: (payout: string) => `undone/${payout}`,
  /** The number after the last withdrawal that was paid, sent or returned, and the height from which to search for it. */
  nextWithdrawal: "next-withdrawal",
  /** The number of the next mint that a block will pay out. Written together with the block. */
  nextMintNumber: "next-credit",
  /** A batch, counted from 1 (`batch/batch.ts`). Written by the batch producer. */
  batch: numbered("batch"),
  /** The height at which an operator has asked to end the batch early. */
  batchWanted: "batch-wanted",
  /** A batch's proof, by the number of the batch. Written by the proof coordinator. */
  proof: numbered("proof"),
  /** The transaction that paid the committer's first coins, on a test chain of Bitcoin (`settlement/test-coins.ts`). */
  testCoins: "test-coins",
  /** A batch's transactions on Bitcoin, by the number of the batch. Written by the committer. */
  commitment: numbered("commitment"),
  /** The transactions of a commitment to a span of batches, or of a piece of its data, numbered among those. */
  spanReveal: numbered("post"),
  /** Why the blocks are small, in UTF-8. Exists only while Bitcoin can't keep up (`settlement/backlog.ts`). */
  throttled: "throttled",
  /** The lowest tip that the leader accepts, in wei (`settlement/fees.ts`). Exists only if there is one. */
  minimumTip: "minimum-tip",
  /** What the committer has seen on Bitcoin (`settlement/ledger.ts`). */
  settlement: "settlement",
  /** Since when the unconfirmed commitments wait for a block, and the pending payout (`fees/wait.ts`). */
  commitmentWait: "commitment-wait",
  payoutWait: "payout-wait",
  /** The committer's coins that pay for the pending payout (`settlement/reserve.ts`). Written by the bridge. */
  lentCoins: "lent-coins",
  /** What prevents the committer from committing, in UTF-8. Exists only while there is such a problem. */
  settlementProblem: "settlement-problem",
} as const;

/** The highest number among the records of this kind; 0 if there are none. */
export function lastNumber(records: Records, kind: "batch" | "proof" | "commitment" | "payout"): bigint {
  for (const [name] of records.list(`${kind}/`, { isReversed: true, limit: 1 })) return numberOf(name);
  return 0n;
}

/** The number in a record's name. */
export const numberOf = (name: string): bigint => BigInt(name.slice(name.indexOf("/") + 1));

/** Reads a record that is in UTF-8. */
export function textIn(records: Records, name: string): string | undefined {
  const found = records.get(name);
  return found && Buffer.from(found).toString();
}

/** The name that Bitcoin's nodes give to the rollup's chain. Undefined until a leader has reached one. */
export const bitcoinChainName = (records: Records): string | undefined =>
  textIn(records, recordNames.bitcoinChain)?.split(" ")[0];
