/** The routes of CometBFT's RPC that broadcast raw Ethereum transactions, list pending ones, and find mined ones. */
import { MezoError, messageOf } from "../../errors.ts";
import type { TxPosition } from "../block-index.ts";
import type { Environment } from "../environment.ts";
import { base64, sha256, upperHex } from "../format/encodings.ts";
import { resultJson, transactionJson } from "../format/transaction.ts";
import { pageSize } from "./paging.ts";

interface BroadcastParams {
  readonly tx?: Uint8Array;
}

const NO_BYTES = new Uint8Array(0);
const NO_RESULT = { data: null, info: "", gas_wanted: "0", gas_used: "0", events: [] };
const ACCEPTED = { code: 0, log: "", codespace: "", ...NO_RESULT };

/** Returns the pool's answer as CometBFT's CheckTx result. Rejects if the pool could not be reached. */
async function addToPool({ pool }: Environment, raw: Uint8Array) {
  try {
    await pool.add(raw);
    return ACCEPTED;
  } catch (error) {
    // If the pool refuses a transaction, its error has a code and geth's text. An error without a code is a fault.
    if ((error as { readonly code?: unknown }).code === undefined) throw error;
    return { ...ACCEPTED, code: 1, log: messageOf(error), codespace: "txpool" };
  }
}

export async function broadcastSync(environment: Environment, { tx = NO_BYTES }: BroadcastParams) {
  const { code, log, codespace } = await addToPool(environment, tx);
  return { code, data: "", log, codespace, hash: upperHex(sha256(tx)) };
}

/** Does not report whether the pool accepts the transaction. Callers that need to know use `broadcast_tx_sync`. */
export async function broadcastAsync(environment: Environment, { tx = NO_BYTES }: BroadcastParams) {
  await addToPool(environment, tx);
  return { code: 0, data: "", log: "", codespace: "", hash: upperHex(sha256(tx)) };
}

export async function broadcastCommit(environment: Environment, { tx = NO_BYTES }: BroadcastParams) {
  const hash = upperHex(sha256(tx));
  // Begin to watch before sending, because the next block may already contain the transaction.
  const included = watchForInclusion(environment, hash);
  try {
    const checked = await addToPool(environment, tx);
    if (checked.code !== 0) return { check_tx: checked, tx_result: ACCEPTED, hash, height: "0" };
    const { height, index } = await included.position;
    const result = resultJson(environment.blocks.executed(height), index);
    return { check_tx: checked, tx_result: result, hash, height: String(height) };
  } finally {
    included.cancel();
  }
}

function watchForInclusion({ feed, nodeInfo }: Environment, hash: string) {
  let cancel = (): void => {};
  const position = new Promise<TxPosition>((resolve, reject) => {
    const timeoutError = new MezoError("unreachable", "timed out waiting for tx to be included in a block");
    const timer = setTimeout(() => reject(timeoutError), nodeInfo.commitMs);
    const unsubscribe = feed.subscribe(({ height, hashes }) => {
      const index = hashes.indexOf(hash);
      if (index !== -1) resolve({ height, index });
    });
    cancel = () => {
      clearTimeout(timer);
      unsubscribe();
    };
  });
  // Ignore the rejection if nobody is waiting any more.
  position.catch(() => undefined);
  return { position, cancel: () => cancel() };
}

export async function unconfirmed({ blocks }: Environment, { limit }: { readonly limit?: number }) {
  const { total, bytes, transactions } = await blocks.query(({ waiting }) => waiting(pageSize(limit)));
  return {
    n_txs: String(transactions.length),
    total: String(total),
    total_bytes: String(bytes),
    txs: transactions.map(base64),
  };
}

export async function countUnconfirmed({ blocks }: Environment) {
  const { total, bytes } = await blocks.query(({ waiting }) => waiting(0));
  return { n_txs: String(total), total: String(total), total_bytes: String(bytes), txs: null };
}

/** Finds a transaction by the SHA-256 of its bytes, as CometBFT does, or by Ethereum's hash. */
export function positionOf({ index, chain }: Environment, hash: Uint8Array): TxPosition | undefined {
  const known = chain.position(hash);
  if (!known) return index.find(hash);
  const header = chain.header(known.block);
  return header && { height: Number(header.number), index: known.index };
}

export function requireIndex({ nodeInfo }: Environment): void {
  if (!nodeInfo.hasIndex) throw new MezoError("usage", "transaction indexing is disabled");
}

export function requireNoProof(prove: boolean | undefined): void {
  if (prove) throw new MezoError("usage", "proofs in CometBFT's format are not available: leave out prove");
}

export function transaction(
  environment: Environment,
  { hash = NO_BYTES, prove }: { readonly hash?: Uint8Array; readonly prove?: boolean },
) {
  requireIndex(environment);
  requireNoProof(prove);
  const position = positionOf(environment, hash);
  const executed = position && environment.blocks.executed(position.height);
  const found = executed?.block.transactions[position?.index ?? 0];
  const hasRequestedHash =
    found && [sha256(found.encoded), found.hash].some((each) => Buffer.compare(each, hash) === 0);
  if (!position || !executed || !hasRequestedHash) throw new MezoError("missing", `tx (${upperHex(hash)}) not found`);
  return transactionJson(executed, position.index);
}
