/** The ZeroMQ topics, as in Bitcoin Core. Hashes are in display byte order. */
import { type Block, encodeBlock } from "../primitives/block.ts";
import { encodeTransaction, type Transaction, txid } from "../primitives/transaction.ts";

export type NodeEvent =
  /** A transaction came into the mempool, or is in a block that was connected or disconnected. */
  | { readonly kind: "transaction"; readonly transaction: Transaction }
  /** The chain has a new tip. */
  | { readonly kind: "tip"; readonly hash: Buffer; readonly block: Block }
  /**
   * A block was connected (`C`) or disconnected (`D`), or the mempool took in (`A`) or dropped (`R`) a transaction.
   * `sequence` counts the changes of the mempool.
   */
  | { readonly kind: "sequence"; readonly label: "C" | "D"; readonly hash: Buffer }
  | { readonly kind: "sequence"; readonly label: "A" | "R"; readonly hash: Buffer; readonly sequence: number };

interface Topic<K extends NodeEvent["kind"]> {
  readonly kind: K;
  body(event: Extract<NodeEvent, { readonly kind: K }>): Buffer;
}

const topic = <K extends NodeEvent["kind"]>(kind: K, body: Topic<K>["body"]): Topic<K> => ({ kind, body });

const reversed = (hash: Buffer): Buffer => Buffer.from(hash).reverse();

function sequenceBody(event: Extract<NodeEvent, { readonly kind: "sequence" }>): Buffer {
  const parts = [reversed(event.hash), Buffer.from(event.label, "latin1")];
  if (!("sequence" in event)) return Buffer.concat(parts);
  const sequence = Buffer.alloc(8);
  sequence.writeBigUInt64LE(BigInt(event.sequence));
  return Buffer.concat([...parts, sequence]);
}

export const TOPICS = {
  hashblock: topic("tip", ({ hash }) => reversed(hash)),
  hashtx: topic("transaction", ({ transaction }) => reversed(txid(transaction))),
  rawblock: topic("tip", ({ block }) => encodeBlock(block)),
  rawtx: topic("transaction", ({ transaction }) => encodeTransaction(transaction)),
  sequence: topic("sequence", sequenceBody),
} as const;

export type TopicName = keyof typeof TOPICS;

/** The topic's message about the event. Undefined if the topic is about something else. */
export function bodyOf(name: TopicName, event: NodeEvent): (() => Buffer) | undefined {
  const { kind, body } = TOPICS[name] as Topic<NodeEvent["kind"]>;
  return event.kind === kind ? () => body(event as never) : undefined;
}
