/** A read-only snapshot of a chain, for slow work in another thread or process. */
import { join } from "node:path";
import type { ChainReader } from "../backend.ts";
import { areEqual } from "../bytes/bytes.ts";
import { EvmError } from "../errors.ts";
import { ForkSchedule } from "../forks/schedule.ts";
import { decodeAccountRow } from "../state/account.ts";
import { decodeChunk } from "../state/snapshot.ts";
import { openStateStore } from "../state/store.ts";
import type { BlockId } from "../state/versions.ts";
import type { Bytes, Hash, StateReader } from "../types.ts";
import type { Genesis } from "./genesis.ts";
import { genesisState } from "./genesis-state.ts";
import { StoredChain } from "./reader.ts";
import { ChainStore } from "./store.ts";

export interface ChainView {
  readonly reader: ChainReader;
  readonly newest: BlockId;
  /** The state after the newest block. */
  readonly state: StateReader;
  /** Adds up the balances of all accounts, in the genesis and after the newest block. Reads the whole state. */
  supply(): { readonly first: bigint; readonly newest: bigint };
  /** Until it is closed, the chain's files grow, because they can't reuse space that becomes free. */
  close(): Promise<void>;
}

/**
 * Opens a chain as it is at this moment, while another thread or process continues to write. Rejects with
 * `invalid-genesis` if the chain began with other accounts, and with `corrupt` if no block has its state.
 */
export async function openView(dir: string, genesis: Genesis): Promise<ChainView> {
  const store = new ChainStore(join(dir, "blocks"), { isReadOnly: true, manualRefresh: true });
  const states = openStateStore({ dir: join(dir, "state"), readOnly: true, isFrozen: true });
  const close = async () => void (await Promise.all([store.close(), states.close()]));
  try {
    // A block's state is stored a moment before the block, so take the newest state whose block exists.
    const head = states.kept.findLast(({ block }) => store.has(block.hash));
    if (!head) throw new EvmError("corrupt", "No block of this chain has its state. Open it once: that repairs it.");
    const hash = store.mark("genesis") as Hash;
    const genesisStore = openStateStore();
    const { root, keep } = genesisState(genesis, genesisStore);
    if (!areEqual(root, store.stateRoot(hash) as Hash))
      throw new EvmError("invalid-genesis", `The chain in ${dir} began with another genesis.`);
    keep(genesisStore, { number: 0n, hash });
    return {
      reader: new StoredChain(store, states, ForkSchedule.from(genesis.config).after(states.reader(head.root))),
      newest: head.block,
      state: states.reader(head.root),
      supply: () => ({
        first: balancesIn(genesisStore.snapshot(root)),
        newest: balancesIn(states.snapshot(head.root)),
      }),
      close,
    };
  } catch (error) {
    await close();
    throw error;
  }
}

function balancesIn(chunks: Iterable<Bytes>): bigint {
  let [sum, last] = [0n, ""];
  for (const chunk of chunks)
    for (const { account, row } of decodeChunk(chunk).accounts) {
      // An account with many slots is in several chunks.
      if (account !== last) sum += decodeAccountRow(row).balance;
      last = account;
    }
  return sum;
}
