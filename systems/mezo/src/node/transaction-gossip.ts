/**
 * Passes transactions on to the peers. A node broadcasts those of its clients. It relays a peer's transaction only if
 * another of its peers may have no connection to that peer, and only once. So a transaction reaches all nodes, each node
 * of a full mesh receives one copy, and no message circulates forever.
 */
import type { Bft, BroadcastContext } from "@coracle/bft";
import { type Bytes, type ChainNode, EvmError, type Hash, keccak256, PoolError, type Transaction } from "@coracle/evm";
import { Rebroadcaster } from "./rebroadcast.ts";

type Admit = Parameters<ChainNode["submit"]>[2];
/** Returns the sender of a transaction, if it was recovered before. */
type SenderOf = (hash: Hash) => Bytes | undefined;

export class TransactionGossip {
  readonly #node: ChainNode;
  readonly #broadcasts: boolean;
  readonly #rebroadcaster: Rebroadcaster;
  readonly #admit: Admit | undefined;
  /** The pool's transactions that this node has broadcast. */
  readonly #sent = new WeakSet<Transaction>();
  #bft: Pick<Bft, "broadcast"> | undefined;

  /** `admit` throws to refuse a client's transaction. It is skipped for gossip, which the first node has checked. */
  constructor(node: ChainNode, broadcasts: boolean, admit?: Admit) {
    this.#admit = admit;
    this.#node = node;
    this.#broadcasts = broadcasts;
    this.#rebroadcaster = new Rebroadcaster({
      broadcast: (raw) => this.#broadcast(raw),
      isWaiting: (hash) => node.pool.get(hash) !== undefined,
    });
  }

  /** Call this once there are peers. */
  begin(bft: Pick<Bft, "broadcast">): void {
    this.#bft = bft;
    this.#node.chain.subscribe(() => this.#rebroadcaster.onBlock(this.#node.chain.head.number));
  }

  /** Adds a client's transaction to the pool, and repeats it to the peers until it is in a block. */
  add(raw: Bytes, sender?: Bytes): Hash {
    const hash = this.#node.submit(raw, sender, this.#admit);
    this.#broadcastOnce(hash, raw);
    this.#rebroadcaster.add(hash, raw, this.#node.chain.head.number);
    return hash;
  }

  addFromPeer(raw: Bytes, senderOf: SenderOf, { needsRelay }: BroadcastContext): void {
    try {
      const hash = this.#submitIfNew(raw, senderOf);
      // Also if it was known. Otherwise a dishonest node could keep it from others by sending it here first.
      if (needsRelay) this.#broadcastOnce(hash, raw);
    } catch (error) {
      // The transaction is not valid. Ignore it, because the sender's own node has already reported the error.
      if (!(error instanceof PoolError || error instanceof EvmError)) throw error;
    }
  }

  /** Looks the hash up first, because recovering the sender costs a hundred times as much. */
  #submitIfNew(raw: Bytes, senderOf: SenderOf): Hash {
    const hash = keccak256(raw);
    const isKnown = this.#node.pool.get(hash) || this.#node.chain.reader.position(hash);
    return isKnown ? hash : this.#node.submit(raw, senderOf(hash));
  }

  /** Does nothing unless the transaction is in the pool. */
  #broadcastOnce(hash: Hash, raw: Bytes): void {
    const transaction = this.#node.pool.get(hash);
    if (!transaction || this.#sent.has(transaction)) return;
    this.#sent.add(transaction);
    this.#broadcast(raw);
  }

  #broadcast(raw: Bytes): void {
    if (this.#broadcasts) this.#bft?.broadcast(raw);
  }
}
