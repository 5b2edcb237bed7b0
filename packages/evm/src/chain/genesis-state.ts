import { hashHeader } from "../block/header.ts";
import { fromHex } from "../bytes/hex.ts";
import { EvmError } from "../errors.ts";
import { type GenesisAllocation, genesisChanges } from "../state/genesis.ts";
import { openStateStore, type StateStore } from "../state/store.ts";
import type { BlockId } from "../state/versions.ts";
import { EMPTY_ROOT } from "../trie/node.ts";
import type { Hash } from "../types.ts";
import { type ExportedState, type Genesis, genesisBlock } from "./genesis.ts";

export interface GenesisState {
  readonly root: Hash;
  readonly keep: (states: StateStore, block: BlockId) => void;
}

/** Computes the genesis state, using the empty store `states`. The result's `keep` commits it to any store. */
export const genesisState = (genesis: Genesis, states: StateStore): GenesisState =>
  genesis.state ? stateFromExport(genesis.state) : stateFromAlloc(genesis, states);

export function genesisIdOf(genesis: Genesis): BlockId {
  const { header } = genesisBlock(genesis, genesisState(genesis, openStateStore()).root);
  return { number: header.number, hash: hashHeader(header) };
}

/** Computes the hash of the genesis block without opening a chain. */
export const genesisHashOf = (genesis: Genesis): Hash => genesisIdOf(genesis).hash;

function stateFromAlloc({ alloc }: Genesis, states: StateStore): GenesisState {
  const draft = states.draft(EMPTY_ROOT, genesisChanges(alloc as GenesisAllocation));
  return { root: draft.root, keep: (states, block) => void states.keep(draft, block) };
}

function stateFromExport({ root: name, chunks }: ExportedState): GenesisState {
  const root = fromHex(name, 32);
  const keep: GenesisState["keep"] = (states, block) => {
    const restore = states.restore(root, block);
    for (const chunk of chunks) restore.add(Buffer.from(chunk, "base64"));
    if (!restore.isComplete)
      throw new EvmError(
        "invalid-genesis",
        "The state in the genesis file ends too early. Was the file copied completely?",
      );
  };
  return { root, keep };
}
