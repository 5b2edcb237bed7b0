/** Scrubs the chain's database, and keeps the digests of the UTXO set by which nodes are compared. */
import { hash } from "node:crypto";
import { type Pace, partOf } from "@coracle/base/integrity";
import { inSlices } from "../time-slices.ts";
import { disconnectChanges } from "./coins/changes.ts";
import { BUCKETS, checkedCoinRows, storedSums, sumsAfter } from "./coins/sums.ts";
import { readHashedBlock } from "./read-block.ts";
import type { SerialQueue } from "./serial-queue.ts";
import type { ChainStore } from "./store/chain-store.ts";
import type { Entry } from "./tree/entry.ts";
import type { HeaderTree } from "./tree/tree.ts";
import type { ChainIntegrity, CoinDigest } from "./types.ts";

/** Nodes may well have different blocks nearer to their tips than this. */
const FINAL_DEPTH = 6;
const KEPT_HEIGHTS = 128;
/** After a start, the digests of this many blocks are computed from their undo data. */
const REWOUND_BLOCKS = 24;

interface SumsAt {
  readonly entry: Entry;
  readonly sums: Buffer;
}

export class ChainScrubber implements ChainIntegrity {
  readonly #tree: HeaderTree;
  readonly #store: ChainStore;
  readonly #serial: SerialQueue;
  /** A ring, by height. */
  readonly #recent = new Map<number, SumsAt>();

  constructor(tree: HeaderTree, store: ChainStore, serial: SerialQueue) {
    this.#tree = tree;
    this.#store = store;
    this.#serial = serial;
  }

  /** Call this whenever the tip has moved, before the next batch is written. */
  recordTip(): SumsAt {
    return this.#record({ entry: this.#tree.tip, sums: storedSums(this.#store.database) });
  }

  digests(): readonly CoinDigest[] {
    const finalHeight = Math.max(0, this.#tree.tip.height - FINAL_DEPTH);
    return [...this.#recent.values()]
      .filter(({ entry }) => entry.height <= finalHeight && this.#tree.isActive(entry))
      .map(({ entry, sums }) => ({ entry, digest: hash("sha256", Buffer.concat([entry.hash, sums])) }))
      .sort((a, b) => b.entry.height - a.entry.height);
  }

  async scrub(pace: Pace): Promise<void> {
    const { database } = this.#store;
    await database.scrub(partOf(pace, 0, 0.8));
    const coinPace = partOf(pace, 0.8, 1);
    for (let bucket = 0; bucket < BUCKETS; bucket++) {
      const rows = await this.#serial.run(async () => checkedCoinRows(database, bucket));
      for await (const _ of rows) await coinPace(bucket / BUCKETS);
    }
    await this.#rewind(pace);
  }

  async #rewind(pace: Pace): Promise<void> {
    let at: SumsAt | undefined = await this.#serial.run(async () => this.recordTip());
    for (let left = REWOUND_BLOCKS; at && left > 0; left--) {
      at = await this.#before(at);
      await pace();
    }
  }

  /** Undefined at genesis, and where the block is pruned or precedes a snapshot. */
  async #before({ entry, sums }: SumsAt): Promise<SumsAt | undefined> {
    const { parent, height } = entry;
    if (!parent || !entry.hasBlock) return undefined;
    const known = this.#recent.get(parent.height % KEPT_HEIGHTS);
    if (known?.entry === parent) return known;
    const [block, spent] = await Promise.all([readHashedBlock(this.#store, entry), this.#store.spent(entry)]);
    if (!block || !spent) return undefined;
    const changes = await inSlices(disconnectChanges(block, height, spent));
    return this.#record({ entry: parent, sums: await inSlices(sumsAfter(sums, changes)) });
  }

  #record(at: SumsAt): SumsAt {
    this.#recent.set(at.entry.height % KEPT_HEIGHTS, at);
    return at;
  }
}
