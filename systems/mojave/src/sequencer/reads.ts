/**
 * The `moj_*` methods that a sequencer's RPC thread answers from disk, even while the chain's thread executes a block.
 * The RPC thread imports this module by its URL.
 */

import { compiledUrl } from "@coracle/base/threads";
import type { Backend, ChainReader, CustomMethods } from "@coracle/evm";
import { rollupOf } from "../bridge/ledger/rollup.ts";
import { GET_TRANSFERS, getTransfers } from "../bridge/status/methods.ts";
import { type BridgeView, needsSearch } from "../bridge/status/transfers.ts";
import { recordNames } from "../records/names.ts";
import type { Records } from "../records/records.ts";
import { openRecords, type StoredRecords } from "../records/store.ts";
import { KNOWN_RULES_METHOD, ON_CHAIN_RULES } from "../rules/rules.ts";
import { TIME } from "./methods.ts";

/** The value for `reads` of `backendSource`. */
export const sequencerReads = (recordsDir: string) => ({
  module: compiledUrl("./reads.js", import.meta.url).href,
  data: recordsDir,
});

export const createMethods = (backend: Backend, recordsDir: string): CustomMethods =>
  methodsOver(backend, openRecords(recordsDir, { isReadOnly: true }));

export function methodsOver({ chain, refresh, extension }: Backend, records: StoredRecords): CustomMethods {
  return {
    [KNOWN_RULES_METHOD]: () => ON_CHAIN_RULES.names,
    [TIME]: () => Date.now(),
    [GET_TRANSFERS]: ([id]) => {
      refresh?.();
      records.refresh();
      const view = storedView(chain, records);
      // Leave a search through blocks to the chain's thread: here it would hold up all other reads.
      return view && !needsSearch(view, id) ? getTransfers(view, id) : extension?.call(GET_TRANSFERS, [id]);
    },
  };
}

/**
 * Undefined unless both stores are at the same block. A block reaches the disk before its records, and a client that
 * has seen its mint must not hear that the deposit still waits. The seal is written with the block's other records.
 */
function storedView(reader: ChainReader, records: Records): BridgeView | undefined {
  const { latest } = reader.heads();
  const [head, state] = [reader.header(latest), reader.state(latest)];
  const isSealed = (height: bigint) => records.get(recordNames.seal(height)) !== undefined;
  if (!head || !state || !isSealed(head.number) || isSealed(head.number + 1n)) return undefined;
  return { records, rollup: rollupOf({ head, state, reader }) };
}
