/** A chain whose blocks are JSON, and a source that backs it up in ranges. */
import { text } from "node:stream/consumers";
import type { BackupSource, BackupSystem, BaseFacts, ChainMember, ChainPart, ShardHistory } from "../../src/archive.ts";
import { DivergedError } from "../../src/errors.ts";
import { chunksOf } from "../../src/format/objects.ts";
import { serveBlocks } from "../../src/member.ts";
import { collect } from "../../src/prefetch.ts";

export interface ToyBlock {
  readonly height: number;
  readonly hash: string;
  readonly parent: string;
}

const REORG_DEPTH = 6;

/** Two agents can copy the chain in the same millisecond, with a block in between. */
export const copyId = ({ timeMs, digest }: BaseFacts): string => `${timeMs} ${digest}`;

/** The blocks of a backup, oldest first. */
export async function restoredBlocks(history: ShardHistory): Promise<ToyBlock[]> {
  const older = history.blocks ? (await collect(history.blocks.read("oldest-first"))).flat() : [];
  return [...older.map((block) => JSON.parse(`${block}`)), ...JSON.parse(await text(history.read("chain")))];
}

export class ToyChain {
  /** From height 1 on, also those that are pruned. */
  blocks: ToyBlock[] = [];
  oldest = 1;
  epoch = 0;
  isOldRelease = false;
  /** How many blocks the agent has been sent. */
  sent = 0;
  /** What the member had at each copy, by `copyId`. */
  readonly copies = new Map<string, ToyBlock[]>();
  /** Runs before each call is answered. */
  before: () => unknown = () => undefined;
  restored: ToyBlock[] = [];
  readonly #now: () => number;
  #mined = 0;

  constructor(now = Date.now) {
    this.#now = now;
  }

  mine(count: number) {
    for (let left = count; left > 0; left--)
      this.blocks.push({
        height: this.blocks.length + 1,
        hash: `h${this.#mined++}`,
        parent: this.blocks.at(-1)?.hash ?? "",
      });
  }

  /** Forgets the newest blocks, but not all. */
  rewind(count: number) {
    this.blocks = this.blocks.slice(0, Math.max(this.oldest, this.blocks.length - count));
  }

  source(): BackupSource {
    return {
      describe: async () => ({ store: "first", shards: [0] }),
      takeBase: async (_, write, _signal, previous, tools) => {
        let file: ToyBlock[] = [];
        const member: ChainMember = {
          file: "chain",
          read: (request) => this.#read(request),
          checkBlock: (block) => JSON.parse(`${block}`),
          copy: async (part) => {
            await this.before();
            file = this.blocks.slice(Math.max(part.after, this.oldest - 1));
            if (file.length === 0) throw new RangeError(`There is no block after ${part.after}.`);
            return this.#check(file, part, previous);
          },
        };
        const facts = await tools.copyChain(member);
        await write("chain", chunksOf(Buffer.from(JSON.stringify(file))));
        return facts;
      },
      [Symbol.asyncDispose]: async () => undefined,
    };
  }

  readonly system: BackupSystem = {
    name: "toy",
    hasPrivateKeys: false,
    connect: async () => this.source(),
    digest: async (_, history) => (await restoredBlocks(history)).at(-1).hash,
    rebuild: async (_, [history]) => {
      this.restored = await restoredBlocks(history);
      return `${this.restored.length} blocks`;
    },
  };

  async #read(request: string) {
    await this.before();
    if (this.isOldRelease) return undefined;
    const blocks = [...this.blocks];
    const served = {
      oldest: this.oldest,
      height: blocks.length,
      hashAt: (height: number) => (height < this.oldest ? undefined : blocks[height - 1]?.hash),
      blocks: (first: number, last: number) => this.#counted(blocks.slice(first - 1, last)),
    };
    return Buffer.concat(await collect(serveBlocks(served, request)));
  }

  *#counted(blocks: readonly ToyBlock[]) {
    for (const block of blocks) {
      this.sent++;
      yield Buffer.from(JSON.stringify(block));
    }
  }

  #check(file: readonly ToyBlock[], { after }: ChainPart, previous: BaseFacts | undefined) {
    const { blocks, epoch } = this;
    const former = previous?.position.epoch === epoch ? previous.anchor : undefined;
    if (former && blocks[former.height - 1]?.hash !== former.hash) throw new DivergedError("It is another chain.");
    const { height, hash } = blocks.at(-1);
    const anchor = blocks[height - REORG_DEPTH - 1];
    const facts = {
      position: { epoch, index: height },
      timeMs: this.#now(),
      digest: hash,
      summary: `block ${height}`,
      ...(anchor && { anchor: { height: anchor.height, hash: anchor.hash } }),
    };
    this.sent += file.length;
    this.copies.set(copyId(facts), blocks.slice(this.oldest - 1));
    const hasGap = after > 0 && file[0].height === after + 1;
    return { facts, gap: hasGap ? { hash: file[0].parent, first: this.oldest } : undefined };
  }
}
