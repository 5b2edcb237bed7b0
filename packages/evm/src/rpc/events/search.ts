/** Searches a range of blocks for logs, for `eth_getLogs`. */
import { setImmediate as turn } from "node:timers/promises";
import type { ChainReader, Header } from "../../backend.ts";
import { type IndexedBlock, ifFullyIndexed, indexDecoded } from "../../block/indexed.ts";
import { areEqual } from "../../bytes/bytes.ts";
import type { Hash } from "../../types.ts";
import { type BlockNumber, latest, oldestNumber, requireHeader } from "../block-id.ts";
import { logBytes, ResponseBudget } from "../budget.ts";
import { codes, failed, invalidParameters, OverLimitError, pruned } from "../errors.ts";
import type { Json } from "../format/header.ts";
import { formatLog } from "../format/receipt.ts";
import type { RpcLimits } from "../limits.ts";
import { type LogMatcher, type LogQuery, logMatcher } from "./log-filter.ts";

type Limits = Pick<RpcLimits, "logsCap" | "blockRangeCap" | "evmTimeoutMs" | "maxAnswerBytes">;

/** A search yields to other clients after this many blocks or this much time. */
const BLOCKS_PER_TURN = 500n;
const TURN_MS = 20;

interface LogOptions {
  readonly isRemoved?: boolean;
  readonly budget?: ResponseBudget;
  /** Decodes only the receipts that may match. Otherwise all are, once for all clients that follow the chain's head. */
  readonly isScan?: boolean;
}

function decodedBlock(chain: ChainReader, hash: Hash): IndexedBlock | undefined {
  const [block, receipts] = [chain.block(hash), chain.receipts(hash)];
  return block && receipts && indexDecoded(block, receipts);
}

/**
 * Returns the matching logs of a block as JSON objects. `isRemoved`: the block is no longer on the chain. Throws if it
 * may have such logs and was pruned.
 */
export function* logsOfBlock(
  chain: ChainReader,
  hash: Hash,
  matcher: LogMatcher,
  { isRemoved = false, budget, isScan = false }: LogOptions = {},
): Generator<Json> {
  const bloom = chain.logsBloom?.(hash) ?? chain.header(hash)?.logsBloom;
  if (bloom && !(matcher.mayMatch(bloom) && bloom.some((byte) => byte !== 0))) return;
  const header = chain.header(hash);
  if (header && !matcher.isInRange(header.number)) return;
  const block = (isScan && ifFullyIndexed(chain.indexedBlock?.(hash))) || decodedBlock(chain, hash);
  if (!header || !block) throw pruned();
  for (let transactionIndex = 0; transactionIndex < block.transactionCount; transactionIndex++) {
    if (!matcher.mayMatch(block.logsBloom(transactionIndex))) continue;
    const { logs } = block.receipt(transactionIndex)!;
    if (logs.length === 0) continue;
    const first = block.logsBefore(transactionIndex);
    const transactionHash = block.transaction(transactionIndex)!.hash;
    for (const [index, log] of logs.entries()) {
      if (!matcher.matches(log)) continue;
      budget?.spend(logBytes(log));
      yield formatLog(log, { header, hash, transactionHash, transactionIndex, logIndex: first + index }, isRemoved);
    }
  }
}

/** Returns all logs that match a query, from one consistent chain. Throws if it can't return all of them. */
export async function searchLogs(chain: ChainReader, query: LogQuery, limits: Limits): Promise<readonly Json[]> {
  const end = performance.now() + (limits.evmTimeoutMs || Number.POSITIVE_INFINITY);
  for (;;) {
    const found = await searchOnce(chain, query, limits, end);
    if (found) return found;
  }
}

/** Returns undefined if searched blocks have left the chain in the meantime. */
async function searchOnce(
  chain: ChainReader,
  query: LogQuery,
  limits: Limits,
  end: number,
): Promise<readonly Json[] | undefined> {
  const matcher = logMatcher(query);
  const budget = new ResponseBudget(limits, "search fewer blocks, or name addresses and topics");
  if (query.blockHash) {
    const number = chain.header(query.blockHash)?.number;
    if (number === undefined) throw failed("unknown block");
    if (number > 0n && number < oldestNumber(chain)) throw pruned();
    return [...logsOfBlock(chain, query.blockHash, matcher, { budget })];
  }
  const { first, last } = rangeOf(chain, query, limits.blockRangeCap);
  const found: Json[] = [];
  let turnEnd = performance.now() + TURN_MS;
  for (let number = first; number <= last; number++) {
    const hash = chain.hashAt(number);
    if (!hash && number < oldestNumber(chain)) throw pruned();
    if (!hash) break;
    for (const log of logsOfBlock(chain, hash, matcher, { budget, isScan: first < last })) {
      if (found.length === limits.logsCap)
        throw invalidParameters(`query returned more than ${limits.logsCap} results`);
      found.push(log);
    }
    const now = performance.now();
    if (number % BLOCKS_PER_TURN !== 0n && now < turnEnd) continue;
    if (now > end) throw new OverLimitError(codes.timeout, "request timed out: search fewer blocks at once");
    await turn();
    turnEnd = performance.now() + TURN_MS;
    const present = chain.hashAt(number);
    if (!present || !areEqual(present, hash)) return undefined;
  }
  return found;
}

function rangeOf(chain: ChainReader, { fromBlock = latest, toBlock = latest }: LogQuery, cap: number) {
  const head = numberOf(chain, latest);
  const [first, last] = [numberOf(chain, fromBlock), numberOf(chain, toBlock)];
  if (first > last) throw invalidParameters("invalid block range params");
  if (first < oldestNumber(chain)) throw pruned();
  if (last > head) throw invalidParameters("block range extends beyond current head block");
  if (last - first > BigInt(cap)) throw invalidParameters(`maximum [from, to] blocks distance: ${cap}`);
  return { first, last };
}

function numberOf(chain: ChainReader, id: BlockNumber): bigint {
  if ("number" in id) return id.number;
  if (id.tag === "pending") throw invalidParameters("pending logs are not supported");
  const header: Header = requireHeader(chain, id).value;
  return header.number;
}
