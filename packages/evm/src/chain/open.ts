import { mkdirSync } from "node:fs";
import { join } from "node:path";
import { hashHeader } from "../block/header.ts";
import { areEqual } from "../bytes/bytes.ts";
import { toHex } from "../bytes/hex.ts";
import { EvmError } from "../errors.ts";
import { ForkSchedule } from "../forks/schedule.ts";
import type { WriteQueue } from "../lmdb/write-queue.ts";
import { loadFastCurves } from "../precompiles/fast.ts";
import { openStateStore, type StateStore } from "../state/store.ts";
import type { Hash } from "../types.ts";
import { Chain } from "./chain.ts";
import { packBlock } from "./codec.ts";
import { Executor, type ExecutorOptions } from "./executor.ts";
import { type Genesis, genesisBlock } from "./genesis.ts";
import { genesisState } from "./genesis-state.ts";
import { StoredChain } from "./reader.ts";
import { ChainStore } from "./store.ts";

export interface ChainOptions extends ExecutorOptions {
  /** A folder that only this chain uses. Created if it does not exist. */
  readonly dir: string;
  readonly genesis: Genesis;
  /**
   * For how many blocks the state is kept: it stays readable, and the chain can return to it. `Infinity` keeps all; see
   * `StateStoreOptions.history`.
   */
  readonly history?: number | undefined;
  /** Whether to keep the addresses of accounts and the keys of slots, which `Chain.accounts` needs. */
  readonly keepsPreimages?: boolean;
  /** Whether the chain is needed only as long as this process runs. If so, nothing waits for the disk. */
  readonly isTemporary?: boolean;
  /** How many blocks behind the newest one count as final. If left out, `finalize` sets the final block. */
  readonly finalityDistance?: bigint;
  /**
   * Returns the height of the oldest block to keep, given that of the newest. Older ones are deleted little by little
   * as blocks are added, except for the last two. Default: all are kept.
   */
  readonly keepFrom?: ((head: bigint) => bigint) | undefined;
  /**
   * If given, this thread never waits for the disk: blocks and states reach their files through the queue. Other
   * threads see a block once `Chain.settled` has resolved.
   */
  readonly queue?: WriteQueue | undefined;
}

/**
 * Opens a chain, or creates it from the genesis file. Repairs the effects of interrupted writes. Throws
 * `invalid-genesis` if the folder holds a chain with another genesis, and `corrupt` if the state of its last blocks is
 * lost.
 */
export async function openChain(options: ChainOptions): Promise<Chain> {
  const { dir, genesis, history, keepsPreimages, isTemporary = false, finalityDistance, keepFrom, queue } = options;
  const forks = ForkSchedule.from(genesis.config);
  await loadFastCurves();
  mkdirSync(dir, { recursive: true, mode: 0o700 });
  const store = new ChainStore(join(dir, "blocks"), { isTemporary, queue });
  // Without a queue no other thread writes, so a read transaction stays current until this one does.
  const manualRefresh = queue === undefined;
  const states = openStateStore({
    dir: join(dir, "state"),
    history,
    keepsPreimages,
    isTemporary,
    queue,
    manualRefresh,
  });
  try {
    if (store.mark("restoring")) {
      // A restore was interrupted, so delete everything it has written.
      states.clear();
      store.write((writer) => writer.clear());
    }
    initGenesis(store, states, genesis);
    const executor = new Executor(forks, options);
    repair(store, states, forks, executor);
    await queue?.flush();
    return new Chain({ store, states, forks, executor, finalityDistance, keepFrom });
  } catch (error) {
    await Promise.all([store.close(), states.close()]);
    throw error;
  }
}

/** Calculates the genesis block at every start, so that a wrong genesis file is noticed. */
function initGenesis(store: ChainStore, states: StateStore, genesis: Genesis): void {
  const isNew = states.head === undefined;
  const storedHash = store.mark("genesis");
  const { root, keep } = genesisState(genesis, isNew ? states : openStateStore());
  const block = genesisBlock(genesis, root);
  const hash = hashHeader(block.header);
  if (storedHash && !areEqual(storedHash, hash))
    throw new EvmError(
      "invalid-genesis",
      `This folder holds the chain that begins with block ${toHex(storedHash)}, but the genesis file gives ${toHex(hash)}. Use that chain's file, or another folder.`,
    );
  const { number } = block.header;
  if (isNew) keep(states, { number, hash });
  if (storedHash) return;
  store.write((writer) => {
    writer.block(packBlock({ block, receipts: [] }));
    writer.canonical(number, hash);
    for (const mark of ["genesis", "latest", "safe", "finalized"] as const) writer.mark(mark, hash);
    if (number > 0n) writer.mark("oldest", hash);
  });
}

/**
 * Makes the two stores agree after a crash. They are written one after the other, so one may have lost more than the
 * other when the machine stopped. Goes back to the newest block that both have, and executes the later blocks again.
 */
function repair(store: ChainStore, states: StateStore, forks: ForkSchedule, executor: Executor): void {
  const chain = new StoredChain(store, states, forks);
  const latest = chain.heads().latest;
  const idOf = (hash: Hash) => store.changedState(hash)?.id ?? hash;
  const withoutState: Hash[] = [];
  let hash = latest;
  for (;;) {
    const version = states.find(idOf(hash));
    if (version) {
      states.rewind(version.block);
      break;
    }
    withoutState.push(hash);
    const header = chain.header(hash);
    if (!header || header.number === 0n || withoutState.length > 100_000)
      throw new EvmError(
        "corrupt",
        "The states of this chain's last blocks are lost. Restore the folder, or begin anew in an empty one and import the blocks.",
      );
    hash = header.parentHash;
  }
  for (const next of withoutState.reverse()) {
    const block = chain.block(next);
    if (!block) throw new EvmError("corrupt", `Block ${toHex(next)} is lost. Restore the folder from a copy.`);
    const root = chain.stateRoot(block.header.parentHash) as Hash;
    const { state } = executor.check(block, { root, states, chain });
    states.keep(state, { number: block.header.number, hash: next });
  }
}
