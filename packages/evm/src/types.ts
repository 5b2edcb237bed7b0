/**
 * The types that the parts of this package share. Bytes are plain Uint8Arrays; hex is used only for JSON-RPC and files.
 * Amounts, gas and heights are bigints. A receiver of bytes may keep them but must not change them.
 */
export type Bytes = Uint8Array;
/** 20 bytes. */
export type Address = Uint8Array;
/** 32 bytes. */
export type Hash = Uint8Array;

export interface Account {
  readonly nonce: bigint;
  readonly balance: bigint;
  /** The Keccak hash of the code, or of no bytes if the account has no code. */
  readonly codeHash: Hash;
}

/** Reads the state after a block. Synchronous, because the machine needs answers in the middle of an instruction. */
export interface StateReader {
  account(address: Address): Account | undefined;
  /** Returns the value without leading zeros. Undefined means 0. */
  storage(address: Address, key: Hash): Bytes | undefined;
  code(codeHash: Hash): Bytes;
  /** Whether an account has any slots (EIP-7610). Needed only by chains that began before Spurious Dragon. */
  hasStorage?(address: Address): boolean;
}

export interface AccountChange {
  readonly address: Address;
  /** Undefined if the account was deleted. */
  readonly account: Account | undefined;
  /** Whether all earlier slots were deleted. `storage` then contains only those that were added since. */
  readonly isStorageCleared: boolean;
  /** Values without leading zeros. An empty value removes the slot. */
  readonly storage: readonly { readonly key: Hash; readonly value: Bytes }[];
}

/** The changes of a block or a call. */
export interface StateChanges {
  readonly accounts: readonly AccountChange[];
  readonly codes: readonly { readonly hash: Hash; readonly code: Bytes }[];
}

/** What contracts can see of the current block. */
export interface BlockContext {
  readonly chainId: bigint;
  readonly number: bigint;
  /** Seconds since 1970. */
  readonly timestamp: bigint;
  readonly coinbase: Address;
  readonly gasLimit: bigint;
  /** 0 since the merge. */
  readonly difficulty: bigint;
  readonly prevRandao: Hash;
  /** In wei per unit of gas; 0 before London. */
  readonly baseFee: bigint;
  readonly blobBaseFee: bigint;
  /** Returns the hash of one of the 256 blocks before this one. Never called for others. */
  blockHash(number: bigint): Hash;
}

export interface Log {
  readonly address: Address;
  readonly topics: readonly Hash[];
  readonly data: Bytes;
}

/** The active rules of a block. A fork's flag also stays set in all later forks. */
export interface ForkRules {
  readonly isHomestead: boolean;
  readonly isTangerineWhistle: boolean;
  readonly isSpuriousDragon: boolean;
  readonly isByzantium: boolean;
  readonly isConstantinople: boolean;
  readonly isPetersburg: boolean;
  readonly isIstanbul: boolean;
  readonly isBerlin: boolean;
  readonly isLondon: boolean;
  readonly isMerge: boolean;
  readonly isShanghai: boolean;
  readonly isCancun: boolean;
  readonly isPrague: boolean;
  readonly isOsaka: boolean;
}

/** The fields of a decoded transaction that the machine needs, whatever its type. */
export interface Executable {
  readonly sender: Address;
  readonly nonce: bigint;
  readonly gasLimit: bigint;
  /** Undefined if the transaction creates a contract. */
  readonly to: Address | undefined;
  readonly value: bigint;
  readonly data: Bytes;
  /** For transactions with only one gas price, that price. */
  readonly maxFeePerGas: bigint;
  /** For transactions with only one gas price, that price. */
  readonly maxPriorityFeePerGas: bigint;
  readonly accessList?: readonly { readonly address: Address; readonly storageKeys: readonly Hash[] }[];
  readonly maxFeePerBlobGas?: bigint;
  /** Set only in blob transactions, even if empty. */
  readonly blobVersionedHashes?: readonly Hash[];
  /** Set only in EIP-7702's transactions, even if empty. */
  readonly authorizationList?: readonly Authorization[];
  /** Whether the chain itself sends this transaction, without fees. The caller must check that this is allowed. */
  readonly isSystem?: boolean;
}

/** EIP-7702: allows `authority`, an account without code, to run the code at `address`. */
export interface Authorization {
  readonly chainId: bigint;
  readonly address: Address;
  readonly nonce: bigint;
  /** The account that signed. If undefined, the signature is not valid, and the authorization has no effect. */
  readonly authority: Address | undefined;
}

export interface TransactionResult {
  readonly status: 0 | 1;
  /** The gas that the sender paid for, after refunds. */
  readonly gasUsed: bigint;
  readonly gasRefunded: bigint;
  readonly logs: readonly Log[];
  /** The data that the call returned or reverted with. */
  readonly output: Bytes;
  /** Why it failed, with geth's text, such as "execution reverted" or "out of gas". */
  readonly error?: string;
  readonly createdAddress?: Address;
}

/** Undefined if the precompile failed. It then uses all its gas. */
export type PrecompileResult = { readonly gasUsed: bigint; readonly output: Bytes } | undefined;
export type Precompile = (input: Bytes, gas: bigint) => PrecompileResult;

/** A call to a chain's custom precompile. */
export interface HostCall {
  readonly address: Address;
  readonly caller: Address;
  readonly value: bigint;
  readonly input: Bytes;
  readonly gas: bigint;
  readonly isStatic: boolean;
  /**
   * Whether it was called by CALLCODE or DELEGATECALL. `caller` and `value` may then belong to the delegating contract,
   * so they prove nothing.
   */
  readonly isDelegated: boolean;
  readonly block: BlockContext;
  /**
   * Reads and writes the state in which the call runs. Writes are undone if this call or one around it fails. If a
   * static or delegated call writes, it fails.
   */
  readonly state: HostState;
}

export interface HostState {
  account(address: Address): Account | undefined;
  setBalance(address: Address, balance: bigint): void;
  storage(address: Address, key: Hash): Hash;
  setStorage(address: Address, key: Hash, value: Hash): void;
  log(log: Log): void;
}

/** `isReverted`: the output contains the reason, and the remaining gas is returned. */
export type HostPrecompile = (
  call: HostCall,
) => { readonly gasUsed: bigint; readonly output: Bytes; readonly isReverted?: boolean } | undefined;
