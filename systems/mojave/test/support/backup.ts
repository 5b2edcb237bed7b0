import { join } from "node:path";
import { buffer } from "node:stream/consumers";
import { ChainNode } from "@coracle/evm";
import { silentLogger } from "@coracle/pod";
import { writeBackup } from "../../src/backup/copy.ts";
import { openStores } from "../../src/integrity/stores.ts";
import { readNetwork } from "../../src/network/network.ts";
import type { RecordChange } from "../../src/records/records.ts";
import { SequencerState } from "../../src/sequencer/state.ts";

/** Bytes that occur once in `smallBackup`, by the part that they are in. */
export const MARKS = { header: '7,"height"', records: "a record's value", block: "a block's extra data" };

/** The backup of a rollup with two blocks, which is made in `dir`. */
export async function smallBackup(dir: string, changes: readonly RecordChange[] = []): Promise<Buffer> {
  const { genesis } = await readNetwork();
  const { chain, records, close } = await openStores({ dir, genesis, isTemporary: true, logger: silentLogger });
  const node = new ChainNode(chain);
  node.mine({ extraData: Buffer.from(MARKS.block) });
  node.mine({});
  records.write([["pause", Buffer.from(MARKS.records)], ...changes]);
  const state = new SequencerState({ chainDir: join(dir, "chain"), node, records });
  state.apply([{ epoch: 1, index: 7, command: new Uint8Array() }]);
  return buffer(writeBackup({ state, node })).finally(close);
}

export function damaged(backup: Buffer, mark: string): Buffer {
  const copy = Buffer.from(backup);
  copy[backup.indexOf(mark)] ^= 1;
  return copy;
}
