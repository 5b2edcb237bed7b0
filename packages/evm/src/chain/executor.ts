import type { Block } from "../block/block.ts";
import type { Header } from "../block/header.ts";
import { bodyRootsOf, executeBlock, MAX_BLOCK_BYTES, processBlock } from "../block/process.ts";
import { packedReceiptsRoot, packReceipts } from "../block/receipt.ts";
import { type BlockEnd, BlockRun, type BlockStart } from "../block/run.ts";
import { EvmError } from "../errors.ts";
import { createMachine } from "../execute/create-machine.ts";
import type { Machine, MachineExtensions } from "../execute/machine.ts";
import type { ForkSchedule } from "../forks/schedule.ts";
import type { Pool } from "../pool/pool.ts";
import { precompiles } from "../precompiles/precompiles.ts";
import type { StateStore } from "../state/store.ts";
import { SYSTEM_SENDER, systemTransaction } from "../transaction/system.ts";
import type { Transaction } from "../transaction/transaction.ts";
import type { Address, Hash, StateChanges, StateReader } from "../types.ts";
import { type BlockTemplate, blockStartAfter, fillFromPool, transactAll } from "./build.ts";
import type { Candidate } from "./chain.ts";
import type { StoredChain } from "./reader.ts";

/** The parent block's state, and the chain that contains that block. */
export interface ParentState {
  readonly root: Hash;
  readonly states: StateStore;
  readonly chain: StoredChain;
}

export interface ExecutorOptions {
  /** What the chain adds to Ethereum's machine, such as precompiles. */
  readonly machine?: MachineExtensions | undefined;
  /** Whether a block may begin with a transaction that the chain itself sends; see `BlockTemplate.systemCall`. */
  readonly hasSystemTransactions?: boolean | undefined;
}

/** Room in a block for its header, its system transaction, and the prefixes of its transactions. */
const RESERVED_BYTES = 1 << 18;

/** Builds blocks and checks those of other nodes. All of this uses one EVM instance. */
export class Executor {
  readonly #forks: ForkSchedule;
  readonly #machine: Machine;
  readonly #hasSystemTransactions: boolean;
  /** Looks up an already recovered sender by the transaction's hash. */
  senderOf: ((hash: Hash) => Address | undefined) | undefined;

  constructor(forks: ForkSchedule, { machine = {}, hasSystemTransactions = false }: ExecutorOptions = {}) {
    this.#forks = forks;
    this.#machine = createMachine({ precompiles, ...machine });
    this.#hasSystemTransactions = hasSystemTransactions;
  }

  build(parent: Header, state: ParentState, template: BlockTemplate, pool: Pool<Transaction>): Candidate {
    const { extraData = new Uint8Array() } = template;
    const forks = this.#forks.forBlock(parent.number + 1n, extraData, state.states.reader(state.root));
    const start = blockStartAfter(parent, template, { forks });
    const run = this.#run(state, forks, start);
    const system = this.#systemTransactions(template, state.states.reader(state.root));
    for (const transaction of system) run.transact(transaction);
    const { isShanghai, isOsaka } = forks.rulesOf(start);
    const maxBytes = Math.min(template.maxBytes ?? Infinity, isOsaka ? MAX_BLOCK_BYTES - RESERVED_BYTES : Infinity);
    const first = template.first ? transactAll(run, template.first, forks.rulesOf(start)) : [];
    const given = template.transactions && transactAll(run, template.transactions, forks.rulesOf(start));
    const transactions = [...system, ...first, ...(given ?? fillFromPool(run, start, { ...template, maxBytes }, pool))];
    const withdrawals = isShanghai ? (template.withdrawals ?? []) : undefined;
    const end = run.finish({ withdrawals });
    const draft = state.states.draft(state.root, end.changes);
    const packedReceipts = packReceipts(end.receipts);
    const header: Header = {
      ...start,
      ...end.fields,
      ...bodyRootsOf({ transactions, withdrawals }),
      receiptsRoot: packedReceiptsRoot(packedReceipts),
      stateRoot: draft.root,
      extraData,
      nonce: new Uint8Array(8),
    };
    const block = { header, transactions, ommers: [], ...(withdrawals && { withdrawals }) };
    return { block, receipts: end.receipts, packedReceipts, burnt: end.burnt, state: draft, changed: changedBy(end) };
  }

  #systemTransactions({ systemCall }: BlockTemplate, state: StateReader): readonly Transaction[] {
    if (!systemCall) return [];
    if (!this.#hasSystemTransactions)
      throw new EvmError("unsupported", "This chain has no transactions of its own: see `hasSystemTransactions`.");
    const nonce = state.account(SYSTEM_SENDER)?.nonce ?? 0n;
    return [systemTransaction(systemCall, { chainId: this.#forks.chainId, nonce })];
  }

  /**
   * Executes another node's block. Throws `invalid-block` if it breaks a rule. Without `parent`, the header is trusted:
   * development chains build blocks that Ethereum's rules for headers do not allow, and execute them again after a
   * crash.
   */
  check(block: Block, state: ParentState, parent?: Header): Candidate {
    const { states, root, chain } = state;
    const context = {
      machine: this.#machine,
      forks: this.#forks,
      state: states.reader(root),
      hashAt: (number: bigint) => chain.hashAt(number),
      blockOf: (hash: Hash) => chain.block(hash),
      draft: (changes: StateChanges) => states.draft(root, changes),
      hasSystemTransactions: this.#hasSystemTransactions,
      senderOf: this.senderOf,
    };
    const processed = parent ? processBlock(context, parent, block) : executeBlock(context, block);
    return {
      block,
      receipts: processed.receipts,
      packedReceipts: processed.packedReceipts,
      burnt: processed.burnt,
      state: processed.state,
      changed: changedBy(processed),
    };
  }

  #run({ states, root, chain }: ParentState, forks: ForkSchedule, start: BlockStart): BlockRun {
    const context = { machine: this.#machine, forks, state: states.reader(root) };
    const rootAfter = (changes: StateChanges) => states.draft(root, changes).root;
    return new BlockRun({ ...context, rootAfter, hashAt: (number) => chain.hashAt(number) }, start);
  }
}

const changedBy = ({ changes }: Pick<BlockEnd, "changes">) => changes.accounts.map(({ address }) => address);
