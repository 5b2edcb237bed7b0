/**
 * Sends snapshots ("copies") of the chain to new nodes: all blocks with their receipts, and the newest state. So nobody
 * has to execute all past blocks again. A node only needs to trust the sequencers' signature (seal) of the newest
 * block, since hashes lead from it to everything else.
 */
import { setTimeout as wait } from "node:timers/promises";
import { whileReading } from "@coracle/base/readers";
import { type Bytes, type ChainCopy, encodeRlp, openCopy } from "@coracle/evm";
import { MojaveError } from "../errors.ts";
import { recordNames } from "../records/names.ts";
import { CopyDeadline } from "./copy-deadline.ts";
import { encodeCopyHead } from "./protocol.ts";
import type { FeedSource } from "./source.ts";

/** Maximum number of concurrent copies. */
const MAX_COPIES = 2;
/** The share of the source's time that copies may take, since it also has to make blocks. */
const MAX_TIME_SHARE = 0.2;
const WORK_SLICE_MS = 5;
/** Maximum number of seals per answer. */
const MAX_SEALS = 512n;

export type SendCopy = (head: Bytes, chunks: AsyncIterable<Bytes>, signal: AbortSignal) => Promise<void>;

export class CopySender {
  readonly #source: FeedSource;
  #count = 0;

  constructor(source: FeedSource) {
    this.#source = source;
  }

  /** Resolves once the other side has received everything. Rejects with `refused` if no copy is available now. */
  async send(send: SendCopy): Promise<void> {
    const { dir, records } = this.#source;
    if (dir === undefined || this.#count >= MAX_COPIES)
      throw new MojaveError(
        "refused",
        "No copy of the chain is available here now. Ask another node, or try again later.",
      );
    const copy = openCopy(dir);
    this.#count++;
    const deadline = new CopyDeadline();
    try {
      const { number, hash } = copy.newest;
      const seal = records.get(recordNames.seal(number));
      if (!seal) throw new MojaveError("refused", "The newest block has no seal yet. Ask again.");
      const head = encodeCopyHead({ number, hash, seal });
      await whileReading({ owner: "a copy for a new node", files: copy.files }, throttled(copy), (chunks, signal) =>
        send(head, deadline.counted(chunks), AbortSignal.any([deadline.signal, signal])),
      );
    } finally {
      deadline.stop();
      this.#count--;
      await copy.close();
    }
  }
}

/** The seals of the blocks from this height on, up to the first gap, in RLP. */
export function sealsFrom({ records }: Pick<FeedSource, "records">, from: bigint): Bytes {
  const seals: Bytes[] = [];
  for (let number = from; number < from + MAX_SEALS; number++) {
    const seal = records.get(recordNames.seal(number));
    if (!seal) break;
    seals.push(seal);
  }
  return encodeRlp(seals);
}

async function* throttled(copy: ChainCopy): AsyncGenerator<Bytes> {
  let [workedMs, resumedAt] = [0, performance.now()];
  for (const item of copy.items({ releasesState: true })) {
    workedMs += performance.now() - resumedAt;
    yield item;
    if (workedMs >= WORK_SLICE_MS) {
      await wait(workedMs / MAX_TIME_SHARE - workedMs);
      workedMs = 0;
    }
    resumedAt = performance.now();
  }
}
