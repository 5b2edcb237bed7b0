/**
 * Searches blocks and transactions by their events. Heights and hashes in the query limit the blocks to search; each of
 * these is then checked.
 */
import { fromHex } from "@coracle/evm";
import { MezoError } from "../../errors.ts";
import type { TxPosition } from "../block-index.ts";
import type { Environment } from "../environment.ts";
import { blockEvents, type ExecutedBlock, eventsOf, hashOf, transactionJson } from "../format/transaction.ts";
import { isMatch, parseQuery, type Query, rangeOf, tagsOf } from "../query.ts";
import type { Pause } from "../searches.ts";
import { wholeBlock } from "./blocks.ts";
import { inOrder, type Paging, pageOf, withinBounds } from "./paging.ts";
import { positionOf, requireIndex, requireNoProof } from "./transactions.ts";

/** @limit mezo: blocks covered by one CometBFT RPC search | the search is refused. Specify a range of heights */
const MAX_BLOCKS = 10_000;
const MAX_FOUND = 100_000;
const HASH_TAGS = ["tx.hash", "ethereum_tx.ethereumTxHash"];

interface Search extends Paging {
  readonly query?: string;
  readonly order_by?: string;
}

export async function searchTransactions(
  environment: Environment,
  { query: text = "", prove, order_by, ...paging }: Search & { readonly prove?: boolean },
  pause: Pause,
) {
  requireIndex(environment);
  requireNoProof(prove);
  const query = parseQuery(text);
  const foundByHash = positionByHash(environment, query);
  // The hash has matched already. Don't compare it again as text, which may be in either case.
  const otherConditions = foundByHash
    ? query.filter(({ tag, operator }) => operator !== "=" || !HASH_TAGS.includes(tag))
    : query;
  const needsEvents = otherConditions.some(({ tag }) => !tag.startsWith("tx."));
  const matches = (executed: ExecutedBlock, index: number): boolean => {
    const transaction = executed.block.transactions[index];
    if (!transaction) return false;
    const names = { "tx.hash": hashOf(transaction), "tx.height": String(executed.block.header.number) };
    return isMatch(otherConditions, tagsOf(needsEvents ? eventsOf(executed, index) : [], names));
  };
  const found = foundByHash
    ? foundByHash.filter(({ height, index }) => matches(environment.blocks.executed(height), index))
    : await scan(environment, query, "tx.height", pause, (executed) =>
        executed.block.transactions.flatMap((_, index) =>
          matches(executed, index) ? [{ height: Number(executed.block.header.number), index }] : [],
        ),
      );
  const txs = await withinBounds(pageOf(inOrder(found, order_by, "asc"), paging), async ({ height, index }) => {
    await pause();
    const item = transactionJson(environment.blocks.executed(height), index);
    // Its events can be a thousand times as large as the transaction.
    return { item, bytes: JSON.stringify(item).length };
  });
  return { txs, total_count: String(found.length) };
}

/** The position of the transaction with all the query's hashes, as a list of one or none. Undefined without hashes. */
function positionByHash(environment: Environment, query: Query): readonly TxPosition[] | undefined {
  const hashes = query.filter(({ tag, operator }) => operator === "=" && HASH_TAGS.includes(tag));
  if (hashes.length === 0) return undefined;
  const [position, ...others] = hashes.map(({ operand }) => positionOfHash(environment, operand));
  const isSame = others.every((other) => other?.height === position?.height && other?.index === position?.index);
  return position && isSame ? [position] : [];
}

const positionOfHash = (environment: Environment, hash: string): TxPosition | undefined =>
  /^(0x)?[0-9a-f]{64}$/i.test(hash) ? positionOf(environment, fromHex(`0x${hash.replace(/^0x/i, "")}`)) : undefined;

export async function searchBlocks(
  environment: Environment,
  { query: text = "", order_by, ...paging }: Search,
  pause: Pause,
) {
  requireIndex(environment);
  const query = parseQuery(text);
  const found = await scan(environment, query, "block.height", pause, (executed) => {
    const height = Number(executed.block.header.number);
    const tags = tagsOf(blockEvents(executed), { "block.height": String(height) });
    return isMatch(query, tags) ? [height] : [];
  });
  const blocks = await withinBounds(pageOf(inOrder(found, order_by, "desc"), paging), (height) =>
    pause().then(() => wholeBlock(environment, height)),
  );
  return { blocks, total_count: String(found.length) };
}

/** Searches blocks in order of height. Throws MezoError `usage` if there are too many to search. */
async function scan<T>(
  { blocks }: Environment,
  query: Query,
  tag: string,
  pause: Pause,
  find: (executed: ExecutedBlock) => readonly T[],
): Promise<readonly T[]> {
  const { height, firstHeight } = await blocks.status();
  const { first, last } = rangeOf(query, tag, { first: firstHeight, last: height });
  if (last - first >= MAX_BLOCKS)
    throw new MezoError(
      "usage",
      `this would search ${last - first + 1} blocks, but at most ${MAX_BLOCKS} are allowed: give heights, such as ${tag}>${last - MAX_BLOCKS}`,
    );
  const found: T[] = [];
  for (let blockHeight = first; blockHeight <= last; blockHeight++) {
    await pause();
    found.push(...find(blocks.executed(blockHeight)));
    if (found.length > MAX_FOUND) throw new MezoError("usage", `more than ${MAX_FOUND} match: search fewer heights`);
  }
  return found;
}
