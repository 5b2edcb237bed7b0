/** Reads `AssetsLocked` events from the logs of Ethereum's JSON-RPC. */
import { keccak_256 } from "@noble/hashes/sha3.js";
import { hex } from "@scure/base";
import { MezoError } from "../errors.ts";
import type { LockedEvent } from "./events.ts";

const topicOf = (signature: string): string => `0x${hex.encode(keccak_256(Buffer.from(signature)))}`;

export const ASSETS_LOCKED = topicOf("AssetsLocked(uint256,address,uint256)");
export const ASSETS_UNLOCK_CONFIRMED = topicOf("AssetsUnlockConfirmed(uint256,bytes,address,uint256,uint8)");
export const HANDED_OVER = topicOf("HandedOver(address[],uint256)");
export const TRANSFER = topicOf("Transfer(address,address,uint256)");

const WORD = /^0x[0-9a-f]{64}$/;
const QUANTITY = /^0x[0-9a-f]{1,13}$/;
const TIME = /^0x[1-9a-f][0-9a-f]{0,9}$/;

interface Log {
  readonly address: string;
  readonly topics: readonly string[];
  readonly data: string;
  readonly blockNumber: string;
  readonly transactionHash?: string;
  readonly blockTimestamp?: string;
  readonly removed?: boolean;
}

/** Parses a number in JSON-RPC's format, below 2^52. Throws MezoError `invalid`. */
export function quantityOf(value: unknown): number {
  if (typeof value === "string" && QUANTITY.test(value)) return Number(value);
  throw new MezoError("invalid", "The Ethereum node did not answer with a number.");
}

/**
 * Converts an answer to events. Throws MezoError `invalid` if it contains anything but logs of this event from this
 * contract between these blocks.
 */
export function lockedEvents(answer: unknown, bridge: string, from: number, to: number): readonly LockedEvent[] {
  if (!Array.isArray(answer)) throw new MezoError("invalid", "The Ethereum node did not answer with logs.");
  return answer.map((log: Partial<Log> | null) => {
    const { address, topics = [], data = "", blockNumber, removed = false } = log ?? {};
    const [event, sequence = "", recipient = ""] = topics;
    const isRequestedEvent =
      !removed &&
      address?.toLowerCase() === bridge.toLowerCase() &&
      event === ASSETS_LOCKED &&
      [sequence, recipient, data].every((word) => WORD.test(word));
    const block = quantityOf(blockNumber);
    if (!isRequestedEvent || block < from || block > to)
      throw new MezoError("invalid", "The Ethereum node returned logs that were not requested.");
    const { transactionHash = "", blockTimestamp = "" } = log ?? {};
    return {
      sequence: BigInt(sequence),
      recipient: recipient.slice(-40),
      amount: BigInt(data),
      block,
      ...(WORD.test(transactionHash) && { transaction: transactionHash }),
      ...(TIME.test(blockTimestamp) && { time: Number(blockTimestamp) }),
    };
  });
}
