/**
 * A validator's vote extension: the locks (deposits on Ethereum) that it knows and the chain has not minted yet.
 * Encoded as RLP, like Ethereum's blocks. A vote without locks may carry facts about the contract instead.
 *
 * @format mezo: Votes and state under the rules `bridge-contract` and `withdrawal-settlement`
 * @since 0.2.0: vote extensions that begin with the byte 1, and AssetsBridge's storage slots `contract...`, `cancelled`
 * and `settled`. Older releases stop at the block that schedules such a rule.
 */
import { decodeRlp, EvmError, encodeRlp, toInteger } from "@coracle/evm";
import type { Lock } from "./client.ts";

/** The maximum number of locks in a vote, and so in a block. Same as in mezod. */
export const MAX_LOCKS = 10;

const ADDRESS_BYTES = 20;
/** All bitcoins together need only 85 bits in this unit. With this limit, no sum of amounts can overflow a balance. */
const INTEGER_BYTES = 16;
const LIMITS = { maxDepth: 3, maxItems: 1 + MAX_LOCKS * 4 };

/** Returns nothing if there are no locks, which keeps most votes short. */
export const encodeExtension = (locks: readonly Lock[]): Uint8Array =>
  locks.length === 0
    ? new Uint8Array()
    : encodeRlp(locks.map(({ sequence, recipient, amount }) => [sequence, recipient, amount]));

/**
 * Decodes locks, which must be in order and without a gap. Returns undefined for anything that no honest validator
 * sends: another format or order, too many locks, or an amount of 0. Does not check whether the locks exist, because
 * validators may disagree about what happened on Ethereum.
 */
export function decodeExtension(extension: Uint8Array): readonly Lock[] | undefined {
  if (extension.length === 0) return [];
  try {
    const items = decodeRlp(extension, LIMITS);
    const locks = Array.isArray(items) ? items.map(readLock) : [];
    const isValid = locks.length > 0 && locks.length <= MAX_LOCKS && locks.every(isInOrder);
    return isValid ? (locks as readonly Lock[]) : undefined;
  } catch (error) {
    if (error instanceof EvmError) return undefined;
    throw error;
  }
}

/** No list of RLP begins with this byte, so facts never count as locks. */
const FACTS_PREFIX = 1;

export const factsExtension = (facts: Uint8Array): Uint8Array => Uint8Array.of(FACTS_PREFIX, ...facts);

export const factsIn = (extension: Uint8Array): Uint8Array | undefined =>
  extension[0] === FACTS_PREFIX ? extension.subarray(1) : undefined;

function readLock(item: unknown): Lock | undefined {
  const parts: readonly unknown[] = Array.isArray(item) ? item : [];
  const [sequence, recipient, amount] = parts;
  if (parts.length !== 3 || !isPositive(sequence) || !isPositive(amount)) return undefined;
  if (!(recipient instanceof Uint8Array) || recipient.length !== ADDRESS_BYTES) return undefined;
  return { sequence: toInteger(sequence), recipient, amount: toInteger(amount) };
}

/** Whether the bytes are the canonical encoding of a number above 0. */
const isPositive = (bytes: unknown): bytes is Uint8Array =>
  bytes instanceof Uint8Array && bytes.length > 0 && bytes.length <= INTEGER_BYTES && bytes[0] !== 0;

const isInOrder = (lock: Lock | undefined, index: number, locks: readonly (Lock | undefined)[]): boolean =>
  lock !== undefined && (index === 0 || lock.sequence === (locks[index - 1]?.sequence ?? 0n) + 1n);
