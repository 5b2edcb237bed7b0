/**
 * The virtual machine and Ethereum's rules: transactions, blocks, tries, RLP and signatures. It reads the state through
 * a `StateReader` of yours, and loads neither LMDB nor a server.
 */

export {
  type Block,
  decodeBlock,
  encodeBlock,
  ommersHashOf,
  transactionsRootOf,
  type Withdrawal,
  withdrawalsRootOf,
} from "../block/block.ts";
export { bloomOf, joinBlooms, mayContain } from "../block/bloom.ts";
export { systemContracts } from "../block/contracts.ts";
export { nextDifficulty } from "../block/difficulty.ts";
export { decodeHeader, encodeHeader, type Header, hashHeader } from "../block/header.ts";
export { executeBlock, type ProcessContext, type ProcessedBlock, processBlock } from "../block/process.ts";
export { decodeReceipt, encodeReceipt, type Receipt, receiptsRootOf } from "../block/receipt.ts";
export { validateHeader } from "../block/validate.ts";
export { areEqual, compare, concat, EMPTY } from "../bytes/bytes.ts";
export { fromHex, toHex, toQuantity } from "../bytes/hex.ts";
export { fromInteger, toCanonicalInteger, toInteger, toWord } from "../bytes/integers.ts";
export { createdAddress, toChecksumAddress } from "../crypto/address.ts";
export { EMPTY_CODE_HASH, keccak256 } from "../crypto/keccak.ts";
export { addressOfKey, isLowS, publicKeyOf, recoverAddress, type Signature, sign } from "../crypto/signature.ts";
export { EvmError, type EvmErrorCode } from "../errors.ts";
export { createMachine } from "../execute/create-machine.ts";
export { ExecutionAborted, type InvalidReason, InvalidTransaction } from "../execute/errors.ts";
export type {
  AccountOverride,
  CallOptions,
  Machine,
  MachineExtensions,
  MachineOptions,
  Message,
  TransactOptions,
} from "../execute/machine.ts";
export type { CallKind, FrameEnd, FrameStart, Step, Tracer } from "../execute/tracer.ts";
export {
  type Activations,
  activationSlots,
  changeActivations,
  decodeRuleChange,
  encodeRuleChange,
  maskOf,
  type OnChainRules,
  type RuleChange,
  readActivations,
} from "../forks/activations.ts";
export { listRules, planCancel, planSchedule, type RuleStatus, rulesTable } from "../forks/plan.ts";
export { type BlobParameters, type ChainRules, type ForkName, forkNames } from "../forks/rules.ts";
export { ForkSchedule, type GenesisConfig } from "../forks/schedule.ts";
export { loadFastCurves } from "../precompiles/fast.ts";
export { precompileAddresses, precompiles } from "../precompiles/precompiles.ts";
export { decodeRlp, type Rlp, type RlpLimits, splitRlp, splitRlpList } from "../rlp/decode.ts";
export { encodeRlp, encodeRlpList, type RlpInput } from "../rlp/encode.ts";
export { signAuthorization } from "../transaction/authorization.ts";
export { checkTransaction } from "../transaction/check.ts";
export {
  decodeTransaction,
  encodeTransaction,
  encodeWithSidecar,
  signingHash,
  signTransaction,
} from "../transaction/codec.ts";
export { recoverSenders } from "../transaction/senders.ts";
export { SYSTEM_SENDER, type SystemCall } from "../transaction/system.ts";
export type {
  BlobSidecar,
  SignedAuthorization,
  Transaction,
  TransactionFields,
  TransactionType,
} from "../transaction/transaction.ts";
export { EMPTY_ROOT } from "../trie/node.ts";
export { trieRoot } from "../trie/root.ts";
export type {
  Account,
  AccountChange,
  Address,
  Authorization,
  BlockContext,
  Bytes,
  Executable,
  ForkRules,
  Hash,
  HostCall,
  HostPrecompile,
  HostState,
  Log,
  Precompile,
  PrecompileResult,
  StateChanges,
  StateReader,
  TransactionResult,
} from "../types.ts";
export { executeWitness, type WitnessedBlocks } from "../witness/execute.ts";
export { decodeWitness, encodeWitness, type Witness } from "../witness/witness.ts";
