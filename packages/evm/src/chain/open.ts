import { hashHeader } from "../block/header.ts";
import { areEqual } from "../bytes/bytes.ts";
import { toHex } from "../bytes/hex.ts";
import { EvmError } from "../errors.ts";
import { ForkSchedule } from "../forks/schedule.ts";
import type { CheckedFile } from "../lmdb/file.ts";
import { loadFastCurves } from "../precompiles/fast.ts";
import { openStateStore, StateStore } from "../state/store.ts";
import type { Hash } from "../types.ts";
import { Chain } from "./chain.ts";
import { packBlock } from "./codec.ts";
import { Executor, type ExecutorOptions } from "./executor.ts";
import { ChainFiles, type FilesOptions } from "./files.ts";
import { type Genesis, genesisBlock } from "./genesis.ts";
import { roundingAdvice } from "./genesis-file.ts";
import { genesisState } from "./genesis-state.ts";
import { StoredChain } from "./reader.ts";
import type { ChainStore } from "./store.ts";

export interface ChainOptions extends ExecutorOptions, FilesOptions {
  readonly genesis: Genesis;
  /**
   * For how many blocks the state is kept: it stays readable, and the chain can return to it. `Infinity` keeps all; see
   * `StateStoreOptions.history`.
   */
  readonly history?: number | undefined;
  /** See `StateStoreOptions.keepsArchive`. */
  readonly keepsArchive?: boolean | undefined;
  /** How many blocks behind the newest one count as final. If left out, `finalize` sets the final block. */
  readonly finalityDistance?: bigint;
  /**
   * Returns the height of the oldest block to keep, given that of the newest. Older ones are deleted little by little
   * as blocks are added, except for the last two. Default: all are kept.
   */
  readonly keepFrom?: ((head: bigint) => bigint) | undefined;
}

/**
 * Opens a chain, or creates it from the genesis file. Repairs the effects of interrupted writes. Throws
 * `invalid-genesis` if the folder holds a chain with another genesis. If its files are damaged or one is lost, the
 * error is one that `damageIn` recognizes.
 */
export async function openChain(options: ChainOptions): Promise<Chain> {
  const { genesis, finalityDistance, keepFrom, queue } = options;
  const forks = ForkSchedule.from(genesis.config);
  await loadFastCurves();
  const files = await ChainFiles.open(options);
  const { store } = files;
  const states = new StateStore(files.disk, options);
  try {
    if (!states.head && !files.disk.file.isEmpty("history")) throw lost(files.disk.file, "its list of states is lost");
    initGenesis(store, states, genesis);
    const executor = new Executor(forks, options);
    repair(files, states, forks, executor);
    await queue?.flush();
    return new Chain({ files, store, states, forks, executor, finalityDistance, keepFrom });
  } catch (error) {
    await files.close();
    throw error;
  }
}

/** The most blocks that are executed again at a start. */
const MAX_REPEATED_BLOCKS = 100_000;

function lost(file: CheckedFile, problem: string): EvmError {
  const cause = file.damaged(problem);
  return new EvmError(
    "corrupt",
    `${cause.message} Restore the folder, or begin anew in an empty one and import the blocks.`,
    { cause },
  );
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
      `This folder holds the chain that begins with block ${toHex(storedHash)}, but the genesis file gives ${toHex(hash)}. Use that chain's file, or another folder.${roundingAdvice(genesis)}`,
    );
  const { number } = block.header;
  // No crash empties one file after the other has grown. Taking it for a new one would undo all states.
  if (!storedHash && states.head && states.head.block.number > number) throw lost(store.file, "its blocks are lost");
  if (isNew) keep(states, { number, hash });
  // Releases without the short form read the genesis block at every start. So they refuse the folder at once.
  if (storedHash && store.isShort(storedHash)) return;
  store.write((writer) => {
    writer.block(packBlock({ block, receipts: [] }));
    if (storedHash) return;
    writer.canonical(number, hash);
    for (const mark of ["genesis", "latest", "safe", "finalized"] as const) writer.mark(mark, hash);
    if (number > 0n) writer.mark("oldest", hash);
  });
}

/**
 * Makes the two stores agree after a crash. They are written one after the other, so one may have lost more than the
 * other when the machine stopped. Goes back to the newest block that both have, and executes the later blocks again.
 */
function repair({ store, disk }: ChainFiles, states: StateStore, forks: ForkSchedule, executor: Executor): void {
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
    if (!header || header.number === 0n || withoutState.length > MAX_REPEATED_BLOCKS)
      throw lost(disk.file, "the states of the last blocks are lost");
    hash = header.parentHash;
  }
  for (const next of withoutState.reverse()) {
    const block = chain.block(next);
    if (!block) throw lost(disk.file, "the states of the last blocks are lost");
    const root = chain.stateRoot(block.header.parentHash) as Hash;
    const { state } = executor.check(block, { root, states, chain });
    states.keep(state, { number: block.header.number, hash: next });
  }
}
