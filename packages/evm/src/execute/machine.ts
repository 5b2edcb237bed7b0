/** The interface of the EVM (`Machine`), which executes transactions and calls. */
import type { TranslateOptions } from "../core/translator.ts";
import type {
  Account,
  Address,
  BlockContext,
  Bytes,
  Executable,
  ForkRules,
  Hash,
  HostPrecompile,
  Precompile,
  StateChanges,
  StateReader,
  TransactionResult,
} from "../types.ts";
import type { Tracer } from "./tracer.ts";

export interface MachineOptions {
  /** Returns the precompiles of these rules, by address in hex without 0x. */
  readonly precompiles: (rules: ForkRules) => ReadonlyMap<string, Precompile>;
  /** Returns the accounts that start warm. Default: the precompiles. For calls that move precompiles elsewhere. */
  readonly warm?: (rules: ForkRules) => Iterable<string>;
  /** Custom precompiles, by address in hex without 0x. They know their caller and may change the state. */
  readonly hostPrecompiles?: ReadonlyMap<string, HostPrecompile>;
  /** The chain's own system calls, made before each block's first transaction. */
  readonly startCalls?: readonly { readonly to: Address; readonly data: Bytes }[];
  /** Whether hot contracts are translated to WebAssembly, with the same behaviour and gas costs. Default: true. */
  readonly translate?: boolean | TranslateOptions;
  /** Whether contracts may send transactions, despite EIP-3607. For development chains, which impersonate them. */
  readonly allowsContractSenders?: boolean;
}

/** What a chain adds to Ethereum's machine. Must be the same on all its threads. */
export type MachineExtensions = Pick<
  MachineOptions,
  "hostPrecompiles" | "startCalls" | "translate" | "allowsContractSenders"
>;

export interface TransactOptions {
  readonly tracer?: Tracer;
  /**
   * Called every few milliseconds of execution. If it returns true, the execution ends and is undone, and
   * `ExecutionAborted` is thrown. For callers with a deadline.
   */
  readonly shouldAbort?: () => boolean;
  /**
   * Checks to skip in simulations and traces: `code`, that the sender has no code; `nonce`, that the nonce is the next
   * one; `blockGas`, that the gas fits into the block; `fee`, that the fees reach the base fee. A transaction that
   * offers no fees then pays none.
   */
  readonly unchecked?: {
    readonly code?: boolean;
    readonly nonce?: boolean;
    readonly fee?: boolean;
    readonly blockGas?: boolean;
  };
}

/** A message as in `eth_call`. Nobody signed it, and its changes are discarded. */
export interface Message {
  readonly from: Address;
  readonly to: Address | undefined;
  readonly value?: bigint;
  readonly data?: Bytes;
  readonly gasLimit: bigint;
  /** If 0 or left out, the sender pays no fees and needs no balance for them. */
  readonly gasPrice?: bigint;
  readonly accessList?: Executable["accessList"];
  readonly blobVersionedHashes?: readonly Hash[];
  readonly authorizationList?: Executable["authorizationList"];
}

/** An account's state that `eth_call` assumes instead of the real one. */
export interface AccountOverride {
  readonly address: Address;
  readonly balance?: bigint;
  readonly nonce?: bigint;
  readonly code?: Bytes;
  /** Replaces all slots. Slots that are not in the list are 0. */
  readonly state?: readonly { readonly key: Hash; readonly value: Hash }[];
  /** Replaces only these slots. */
  readonly stateDiff?: readonly { readonly key: Hash; readonly value: Hash }[];
}

export interface CallOptions extends TransactOptions {
  readonly overrides?: readonly AccountOverride[];
}

/**
 * Executes transactions. A machine belongs to one thread, handles one block after the other, and can still be used
 * after any error. All results are based on the block given to `begin` and on what was executed since then.
 */
export interface Machine extends Pick<MachineOptions, "startCalls"> {
  /** Starts a block or a call on the state of `reader`. Discards the changes of an earlier one. */
  begin(block: BlockContext, rules: ForkRules, reader: StateReader): void;
  /**
   * Like `begin`, but only for `call`. If block, rules and reader are the same objects as before, data that earlier
   * calls read is not read again. So the reader must still return the same state.
   */
  beginCalls(block: BlockContext, rules: ForkRules, reader: StateReader): void;
  /** Throws `InvalidTransaction`, and changes nothing, if the transaction can't be in this block. */
  transact(transaction: Executable, options?: TransactOptions): TransactionResult;
  /** Executes a message like `eth_call`: without checks of signature, nonce and block limits. Changes nothing. */
  call(message: Message, options?: CallOptions): TransactionResult;
  /** Makes a system call (EIP-4788, 2935, 7002, 7251): 30 million gas, no fees. Does nothing if `to` has no code. */
  systemCall(to: Address, data: Bytes, options?: Pick<TransactOptions, "shouldAbort">): TransactionResult;
  account(address: Address): Account | undefined;
  /** Adds a withdrawal or a block reward. Creates the account if necessary. Adding 0 touches the account. */
  addBalance(address: Address, amount: bigint): void;
  /** Changes an account outside of any transaction, as a hardfork does. Only chains that schedule rules need it. */
  setAccount?(account: AccountOverride): void;
  /** The wei that were lost with destroyed accounts since `begin`, because no other account got them. */
  lostBalance(): bigint;
  /** Returns all changes since `begin`. */
  changes(): StateChanges;
  /** Marks the current state, so that `revert` can undo a transaction that does not fit into a block. */
  checkpoint(): number;
  /** Undoes everything since that checkpoint. Later checkpoints are no longer valid. */
  revert(checkpoint: number): void;
}
