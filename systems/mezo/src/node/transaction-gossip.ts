/**
 * Passes transactions on to the peers. Each node forwards only transactions that are new to it. So a transaction
 * reaches all nodes, and no message circulates forever.
 */
import type { Bft } from "@coracle/bft";
import { type Bytes, type ChainNode, EvmError, type Hash, keccak256, PoolError } from "@coracle/evm";
import { Rebroadcaster } from "./rebroadcast.ts";

type Admit = Parameters<ChainNode["submit"]>[2];

export class TransactionGossip {
  readonly #node: ChainNode;
  readonly #broadcasts: boolean;
  readonly #rebroadcaster: Rebroadcaster;
  readonly #admit: Admit | undefined;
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
    this.#node.chain.subscribe(() => this.#rebroadcaster.follow(this.#node.chain.head.number));
  }

  /** Adds a client's transaction to the pool, and repeats it to the peers until it is in a block. */
  add(raw: Bytes, sender?: Bytes): Hash {
    const hash = this.#submit(raw, sender, this.#admit);
    this.#rebroadcaster.add(hash, raw, this.#node.chain.head.number);
    return hash;
  }

  addFromPeer(raw: Bytes, senderOf: (hash: Hash) => Bytes | undefined): void {
    // Every peer sends the transaction. Calculate its hash first, because recovering the sender costs a hundred times as
    // much.
    const hash = keccak256(raw);
    if (this.#node.pool.get(hash) || this.#node.chain.reader.position(hash)) return;
    try {
      this.#submit(raw, senderOf(hash));
    } catch (error) {
      // The transaction is not valid. Ignore it, because the sender's own node has already reported the error.
      if (!(error instanceof PoolError || error instanceof EvmError)) throw error;
    }
  }

  #submit(raw: Bytes, sender?: Bytes, admit?: Admit): Hash {
    const hash = this.#node.submit(raw, sender, admit);
    this.#broadcast(raw);
    return hash;
  }

  #broadcast(raw: Bytes): void {
    if (this.#broadcasts) this.#bft?.broadcast(raw);
  }
}
