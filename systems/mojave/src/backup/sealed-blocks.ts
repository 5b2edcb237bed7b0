/**
 * @format mojave: Blocks in the backup archive
 * Scheduled backups store old blocks separately, each with its seal, as
 * `[item of the chain's copy, seal, CRC-32 of the seal]` in RLP. The backup's own file then lacks those blocks and the
 * records of their seals.
 */
import { crc32 } from "node:zlib";
import type { ArchivedBlocks } from "@coracle/backup/archive";
import { serveBlocks } from "@coracle/backup/member";
import { watchStream } from "@coracle/base/readers";
import {
  type Bytes,
  blocksOfCopy,
  completeCopy,
  decodeRlp,
  encodeRlp,
  openCopy,
  toInteger,
  verifyCopiedBlock,
} from "@coracle/evm";
import { MojaveError } from "../errors.ts";
import { chainDirIn } from "../integrity/stores.ts";
import { firstHeight } from "../records/first-height.ts";
import { recordNames } from "../records/names.ts";
import type { NamedValue } from "../records/records.ts";
import type { Sequencer } from "../sequencer/open.ts";
import { extendSnapshot } from "../sequencer/snapshot.ts";
import { encodeHead, readHead } from "./header.ts";

/** Answers the agent's request for blocks. `dir` is the sequencer's folder. */
export async function* writeSealedBlocks(
  dir: string,
  { node, records }: Pick<Sequencer, "node" | "records">,
  request: string,
): AsyncGenerator<Bytes> {
  const withSeal = (item: Bytes, height: number): Bytes => {
    const name = recordNames.seal(BigInt(height));
    const seal = records.get(name);
    if (seal) return encodeRlp([item, seal, crc32(seal)]);
    // A range is never read again, so it must not lack a seal that was just pruned, or is still to be replayed.
    const [later] = records.list("seal/", { after: name, limit: 1 });
    if (later && height >= firstHeight(node.chain)) return encodeRlp([item]);
    throw new MojaveError("refused", `This sequencer has no seal of block ${height} at the moment.`);
  };
  while (node.chain.settled()) await node.chain.flush();
  const copy = openCopy(chainDirIn(dir));
  async function* chunks(): AsyncGenerator<Bytes> {
    yield* serveBlocks(blocksOfCopy(copy, withSeal), request);
  }
  yield* watchStream({ owner: "a backup of blocks", files: copy.files }, chunks(), copy.close);
}

const partsOf = (block: Bytes) => decodeRlp(block) as [item: Bytes, seal?: Bytes, crc?: Bytes];

export function checkSealedBlock(block: Bytes): ReturnType<typeof verifyCopiedBlock> {
  const [item, seal, crc] = partsOf(block);
  if (seal && (!crc || Number(toInteger(crc)) !== crc32(seal)))
    throw new MojaveError("invalid", "The checksum of its seal does not match.");
  return verifyCopiedBlock(item);
}

/** Makes the whole backup. It reads the blocks twice, since all records come before the chain. */
export async function* completeBackup(partial: AsyncIterable<Bytes>, blocks: ArchivedBlocks): AsyncGenerator<Bytes> {
  async function* seals(): AsyncGenerator<readonly NamedValue[]> {
    let height = BigInt(blocks.first);
    for await (const batch of blocks.read("oldest-first"))
      yield batch.flatMap((block): NamedValue[] => {
        const [name, [, seal]] = [recordNames.seal(height++), partsOf(block)];
        return seal ? [[name, seal]] : [];
      });
  }
  async function* items(): AsyncGenerator<readonly Bytes[]> {
    for await (const batch of blocks.read("newest-first")) yield batch.map((block) => partsOf(block)[0]);
  }
  const { head, rest } = await readHead(partial);
  yield encodeHead(head, blocks.height);
  yield* extendSnapshot(rest, seals(), (chain) => completeCopy(chain, blocks.height - blocks.last, items()));
}
