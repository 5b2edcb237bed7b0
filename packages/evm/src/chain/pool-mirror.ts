/**
 * A copy of the pool on the thread of JSON-RPC, so that wallets get nonces and waiting transactions while the chain's
 * thread executes a block.
 *
 * 1. Every change is sent before the answer to the call that made it. So whoever has sent a transaction finds it here.
 * 2. An addition is sent at once. Any other change waits until the chain's blocks are on disk: a transaction that
 *    leaves the mirror because it was mined must be found there.
 * 3. So an addition can overtake earlier changes. Updates are numbered, and an older one never undoes a newer one.
 */
import { fromHex, toHex } from "../bytes/hex.ts";
import { fromText, toText } from "../bytes/text.ts";
import type { Pool } from "../pool/pool.ts";
import { decodeTransaction } from "../transaction/codec.ts";
import type { Transaction } from "../transaction/transaction.ts";
import type { Address, Hash } from "../types.ts";

export type MirroredPool = Pick<Pool<Transaction>, "watch" | "size">;

/** For larger transactions the mirror holds only the hash, which bounds its memory. */
const MAX_COPIED_BYTES = 2_048;
/** The maximum length of a list from the mirror. Each sender costs a state read, which blocks other requests. */
const MAX_LISTED = 500;

/** One change of the pool, with the pool's counts after it. A tuple of primitives is the fastest to post. */
export type PoolUpdate = readonly [
  version: number,
  pending: number,
  all: number,
  sender: string,
  /** Undefined if the sender has no transaction left. */
  nextNonce: bigint | undefined,
  /** The hash of the added transaction, or those of the removed ones. */
  hashes: string | readonly string[],
  /** The added transaction's bytes in latin1. Empty if it is larger than `MAX_COPIED_BYTES`. */
  raw?: string,
];

interface UpdateSinks {
  readonly atOnce: (update: PoolUpdate) => void;
  readonly afterWrites: (update: PoolUpdate) => void;
}

/** Sends the pool's content, and then its changes until the returned function is called. */
export function sendUpdates(pool: MirroredPool, { atOnce, afterWrites }: UpdateSinks): () => void {
  let version = 0;
  return pool.watch({
    added: ({ sender, hash, size, transaction }, nextNonce) => {
      const { pending, all } = pool.size;
      const raw = size <= MAX_COPIED_BYTES ? toText(transaction.encoded, "latin1") : "";
      atOnce([++version, pending, all, sender, nextNonce, hash, raw]);
    },
    changed: (sender, nextNonce, removed) => {
      const { pending, all } = pool.size;
      afterWrites([++version, pending, all, sender, nextNonce, removed.map(({ hash }) => hash)]);
    },
  });
}

export class PoolMirror {
  /** The newest update of each sender, for its next nonce. */
  readonly #senders = new Map<string, PoolUpdate>();
  /** By hash, the update that added each transaction. */
  readonly #transactions = new Map<string, PoolUpdate>();
  #newestUpdate: PoolUpdate | undefined;
  /** An index of `#transactions`. A sender without any has no entry. */
  readonly #bySender = new Map<string, Map<string, PoolUpdate>>();

  apply(update: PoolUpdate): void {
    const [version, , , sender, nextNonce, hashes] = update;
    const isNewerThan = (known: PoolUpdate | undefined) => known === undefined || known[0] < version;
    if (isNewerThan(this.#newestUpdate)) this.#newestUpdate = update;
    if (typeof hashes === "string") this.#add(sender, hashes, update);
    else for (const hash of hashes) if (isNewerThan(this.#transactions.get(hash))) this.#remove(sender, hash);
    if (!isNewerThan(this.#senders.get(sender))) return;
    if (nextNonce === undefined) this.#senders.delete(sender);
    else this.#senders.set(sender, update);
  }

  get status(): { readonly pending: number; readonly queued: number } {
    const [, pending = 0, all = 0] = this.#newestUpdate ?? [];
    return { pending, queued: all - pending };
  }

  /** `stored` is the account's nonce on disk, which may include a block whose updates have not arrived yet. */
  nextNonce(address: Address, stored: bigint): bigint {
    const [, , , , nextNonce = 0n] = this.#senders.get(toHex(address)) ?? [];
    return nextNonce > stored ? nextNonce : stored;
  }

  /** Returns `not-copied` for a transaction that only the chain's thread has. */
  transaction(hash: Hash): Transaction | "not-copied" | undefined {
    const added = this.#transactions.get(toHex(hash));
    return added && (isCopied(added) ? transactionOf(added) : "not-copied");
  }

  /** Like `Pool.content`. Returns undefined if only the chain's thread can tell. */
  content(address: Address | undefined, storedNonce: (address: Address) => bigint | undefined) {
    const additions = address ? this.#bySender.get(toHex(address)) : this.#transactions;
    if (additions && additions.size > MAX_LISTED) return undefined;
    const listed = [...(additions?.values() ?? [])];
    if (!listed.every(isCopied)) return undefined;
    const content = { pending: [] as Transaction[], queued: [] as Transaction[] };
    for (const [sender, byNonce] of bySenderAndNonce(listed)) {
      const stored = storedNonce(fromHex(sender));
      if (stored === undefined) return undefined;
      // The stored state may be newer than the mirror: it may include some of these, or have closed a nonce gap.
      let next = this.nextNonce(fromHex(sender), stored);
      for (const [nonce, transaction] of [...byNonce].sort(([a], [b]) => Number(a - b))) {
        if (nonce === next) next++;
        if (nonce >= stored) content[nonce < next ? "pending" : "queued"].push(transaction);
      }
    }
    return content;
  }

  #add(sender: string, hash: string, update: PoolUpdate): void {
    this.#transactions.set(hash, update);
    this.#bySender.set(sender, (this.#bySender.get(sender) ?? new Map()).set(hash, update));
  }

  #remove(sender: string, hash: string): void {
    this.#transactions.delete(hash);
    const senderAdditions = this.#bySender.get(sender);
    if (senderAdditions?.delete(hash) && senderAdditions.size === 0) this.#bySender.delete(sender);
  }
}

const isCopied = ([, , , , , , raw]: PoolUpdate): boolean => Boolean(raw);

const transactionOf = ([, , , sender, , , raw = ""]: PoolUpdate): Transaction =>
  decodeTransaction(fromText(raw), fromHex(sender));

/** For equal nonces the newer addition wins, because it can arrive before the replaced one's removal. */
function bySenderAndNonce(additions: readonly PoolUpdate[]) {
  const senders = new Map<string, Map<bigint, Transaction>>();
  for (const added of additions.toSorted(([a], [b]) => a - b)) {
    const [[, , , sender], transaction] = [added, transactionOf(added)];
    senders.set(sender, (senders.get(sender) ?? new Map()).set(transaction.nonce, transaction));
  }
  return senders;
}
