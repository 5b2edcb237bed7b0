/** Parses log filters (addresses and topics), and matches logs against them. */
import { toHex, toQuantity } from "../../bytes/hex.ts";
import { keccak256 } from "../../crypto/keccak.ts";
import type { Address, Bytes, Hash, Log } from "../../types.ts";
import { type BlockNumber, blockNumber } from "../block-id.ts";
import { failed, invalidParameters } from "../errors.ts";
import { address, hash, type Parameter, ParameterTypeError, readObject } from "../parameters.ts";

/** The logs that a client wants. */
export interface LogFilter {
  /** If empty, any address matches. */
  readonly addresses: readonly Address[];
  /** For each position, the topics that match. If such a list is empty, any topic matches. */
  readonly topics: readonly (readonly Hash[])[];
}

/** A filter together with the blocks to search. */
export interface LogQuery extends LogFilter {
  readonly blockHash: Hash | undefined;
  readonly fromBlock: BlockNumber | undefined;
  readonly toBlock: BlockNumber | undefined;
}

/**
 * The maximum number of addresses, and of topics per position. Geth's default.
 * @limit mezo and mojave: topics in one position of a filter or `eth_getLogs`. On mojave, the address list has the same
 * limit | the request gets error -32602
 */
const MAX_ALTERNATIVES = 1_000;

/**
 * The maximum number of addresses and topics in all filters together, and again in all subscriptions. Each takes some
 * hundred bytes for as long as its filter exists.
 * @limit mezo and mojave: addresses and topics in all filters together. The same limit applies separately to
 * subscriptions | a further filter or subscription gets error -32005
 */
export const MAX_WATCHED_VALUES = 100_000;

export const countValues = ({ addresses, topics }: LogFilter): number =>
  topics.reduce((sum, entry) => sum + entry.length, addresses.length);

/** Returns a query as a client would write it. */
export function formatQuery({ blockHash, fromBlock, toBlock, addresses, topics }: LogQuery): unknown {
  const format = (id: BlockNumber | undefined) => id && ("tag" in id ? id.tag : toQuantity(id.number));
  return {
    blockHash: blockHash && toHex(blockHash),
    fromBlock: format(fromBlock),
    toBlock: format(toBlock),
    address: addresses.map(toHex),
    topics: topics.map((entry) => entry.map(toHex)),
  };
}

export const logQuery: Parameter<LogQuery> = {
  read: (value) => {
    const { blockHash, fromBlock, toBlock, address: addresses, topics } = readObject(value, "filters.input");
    if (blockHash && (fromBlock || toBlock))
      throw new ParameterTypeError("cannot specify both BlockHash and FromBlock/ToBlock, choose one or the other");
    return {
      blockHash: blockHash ? hash.read(blockHash) : undefined,
      fromBlock: fromBlock ? blockNumber.read(fromBlock) : undefined,
      toBlock: toBlock ? blockNumber.read(toBlock) : undefined,
      addresses: alternatives(addresses, address, "invalid addresses in query"),
      topics: readTopics(topics),
    };
  },
};

function readTopics(value: unknown): readonly (readonly Hash[])[] {
  if (value === undefined || value === null) return [];
  if (!Array.isArray(value)) throw new ParameterTypeError("invalid topic(s)");
  if (value.length > 4) throw failed("exceed max topics");
  // If null is one of the alternatives, any topic matches.
  return value.map((entry) =>
    Array.isArray(entry) && entry.includes(null) ? [] : alternatives(entry, hash, "invalid topic(s)"),
  );
}

/** Accepts a single item or a list. */
function alternatives(value: unknown, item: Parameter<Bytes>, problem: string): readonly Bytes[] {
  if (value === undefined || value === null) return [];
  if (typeof value === "string") return [item.read(value)];
  if (!Array.isArray(value)) throw new ParameterTypeError(problem);
  if (value.length > MAX_ALTERNATIVES) throw invalidParameters("exceed max addresses or topics per search position");
  return value.map((entry) => item.read(entry));
}

export interface LogMatcher {
  matches(log: Log): boolean;
  /** Whether a block or transaction with this bloom filter may have matching logs. No false negatives. */
  mayMatch(bloom: Bytes): boolean;
  isInRange(number: bigint): boolean;
}

/** Returns the first and last block, where they are numbers. As in geth, a tag does not limit which new logs match. */
export const boundsOf = ({ fromBlock, toBlock }: LogQuery) =>
  [fromBlock, toBlock].map((id) => (id && "number" in id ? id.number : undefined));

export function logMatcher(query: LogQuery): LogMatcher {
  const [first = 0n, last = Number.POSITIVE_INFINITY] = boundsOf(query);
  const isInRange = (number: bigint) => first <= number && number <= last;
  return { matches: exactMatcher(query), mayMatch: bloomMatcher(query), isInRange };
}

function exactMatcher({ addresses, topics }: LogFilter): LogMatcher["matches"] {
  const wantedAddresses = new Set(addresses.map(toHex));
  const wantedTopics = topics.map((entry) => new Set(entry.map(toHex)));
  return (log) =>
    (wantedAddresses.size === 0 || wantedAddresses.has(toHex(log.address))) &&
    wantedTopics.length <= log.topics.length &&
    wantedTopics.every((wanted, i) => wanted.size === 0 || wanted.has(toHex(log.topics[i]!)));
}

function bloomMatcher({ addresses, topics }: LogFilter): LogMatcher["mayMatch"] {
  const groups = [addresses, ...topics].filter((entry) => entry.length > 0).map((entry) => entry.map(bloomBits));
  return (bloom) =>
    groups.every((group) => group.some((bits) => bits.every(({ byte, bit }) => (bloom[byte]! & bit) !== 0)));
}

/** Returns the three of 2048 bits that stand for an address or topic (yellow paper, 4.4.1). */
function bloomBits(value: Bytes): readonly Readonly<Record<"byte" | "bit", number>>[] {
  const digest = keccak256(value);
  return [0, 2, 4].map((at) => {
    const bit = ((digest[at]! & 7) << 8) | digest[at + 1]!;
    return { byte: 255 - (bit >> 3), bit: 1 << (bit & 7) };
  });
}
