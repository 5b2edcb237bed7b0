/**
 * An Ethereum engine: EVM in WebAssembly, state, transactions, blocks, JSON-RPC.
 *
 * ```ts
 * const chain = await openChain({ dir, genesis });
 * const node = new ChainNode(chain); // with a transaction pool
 * node.submit(signTransaction(fields, privateKey).encoded);
 * const { receipts } = node.mine({ timestamp });
 * ```
 *
 * This entry point has everything. `@coracle/evm/machine`, `/chain`, `/rpc` and `/dev` each have one part of it.
 */

export type {
  Backend,
  BackendConnection,
  BackendSource,
  ChainEvent,
  ChainReader,
  CustomMethod,
  CustomMethods,
  NetworkAccess,
  PoolAccess,
  Signer,
  SyncProgress,
} from "./backend.ts";
export {
  type Block,
  decodeBlock,
  encodeBlock,
  ommersHashOf,
  transactionsRootOf,
  type Withdrawal,
  withdrawalsRootOf,
} from "./block/block.ts";
export { bloomOf, joinBlooms, mayContain } from "./block/bloom.ts";
export { commonContracts, systemContracts } from "./block/contracts.ts";
export { nextDifficulty } from "./block/difficulty.ts";
export { decodeHeader, encodeHeader, type Header, hashHeader } from "./block/header.ts";
export { executeBlock, type ProcessContext, type ProcessedBlock, processBlock } from "./block/process.ts";
export { decodeReceipt, encodeReceipt, type Receipt, receiptsRootOf } from "./block/receipt.ts";
export { validateHeader } from "./block/validate.ts";
export { areEqual, compare, concat, EMPTY } from "./bytes/bytes.ts";
export { fromHex, toHex, toQuantity } from "./bytes/hex.ts";
export { fromInteger, toCanonicalInteger, toInteger, toWord } from "./bytes/integers.ts";
export type { BlockTemplate } from "./chain/build.ts";
export { type Candidate, Chain, type ChainPosition, type HeadEvent } from "./chain/chain.ts";
export { type ChainCopy, type CopyOptions, openCopy } from "./chain/copy.ts";
export { type CopyFileOptions, writeCopy } from "./chain/copy-file.ts";
export { checkChainFiles } from "./chain/files.ts";
export type { NodeService } from "./chain/gateway.ts";
export type { ExportedState, Genesis } from "./chain/genesis.ts";
export { misreadingOf, parseGenesis } from "./chain/genesis-file.ts";
export { genesisHashOf } from "./chain/genesis-state.ts";
export { type ImportResult, importBlocks } from "./chain/import.ts";
export type { BlockRange } from "./chain/make-witness.ts";
export { ChainNode, type NodeOptions } from "./chain/node.ts";
export { type ChainOptions, openChain } from "./chain/open.ts";
export { blocksOfCopy, completeCopy, verifyCopiedBlock, verifyPartialCopy } from "./chain/partial-copy.ts";
export { backendSource, type ThreadChain } from "./chain/thread.ts";
export { verifyCopy } from "./chain/verify-copy.ts";
export { type ChainView, openView } from "./chain/view.ts";
export { type WitnessOptions, WitnessThread, witnessOf } from "./chain/witness-thread.ts";
export { createdAddress, toChecksumAddress } from "./crypto/address.ts";
export { EMPTY_CODE_HASH, keccak256 } from "./crypto/keccak.ts";
export { addressOfKey, isLowS, publicKeyOf, recoverAddress, type Signature, sign } from "./crypto/signature.ts";
export {
  type Added,
  type Beginning,
  type Imported,
  keptBeginning,
  type OwnMethod,
  type OwnMethods,
  type OwnParts,
  type Place,
  serveHere,
  tellingLag,
} from "./deprecated.ts";
export { type DevelopmentAccount, mnemonicAccounts, randomAccounts } from "./dev/accounts.ts";
export { type DevelopmentGenesis, developmentGenesis } from "./dev/genesis.ts";
export { DevelopmentNode, type DevelopmentOptions } from "./dev/node.ts";
export { withContracts } from "./dev/predeploy.ts";
export { type DevelopmentSetup, storedGenesis } from "./dev/stored-genesis.ts";
export { EvmError, type EvmErrorCode } from "./errors.ts";
export { createMachine } from "./execute/create-machine.ts";
export { ExecutionAborted, type InvalidReason, InvalidTransaction } from "./execute/errors.ts";
export type {
  AccountOverride,
  CallOptions,
  Machine,
  MachineExtensions,
  MachineOptions,
  Message,
  TransactOptions,
} from "./execute/machine.ts";
export type { CallKind, FrameEnd, FrameStart, Step, Tracer } from "./execute/tracer.ts";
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
} from "./forks/activations.ts";
export { listRules, planCancel, planSchedule, type RuleStatus, rulesTable } from "./forks/plan.ts";
export { type BlobParameters, type ChainRules, type ForkName, forkNames } from "./forks/rules.ts";
export { ForkSchedule, type GenesisConfig } from "./forks/schedule.ts";
export { verifyChecksum, withChecksum } from "./lmdb/checksum.ts";
export { reportDamage, watchDamage } from "./lmdb/damage.ts";
export { CheckedFile } from "./lmdb/file.ts";
export { openLmdb } from "./lmdb/open.ts";
export type { CheckedTable } from "./lmdb/table.ts";
export { WRITE_BEHIND_OPTIONS, WriteBehind } from "./lmdb/write-behind.ts";
export { WriteQueue } from "./lmdb/write-queue.ts";
export { PoolError, type PoolReason } from "./pool/errors.ts";
export type { PoolLimits } from "./pool/limits.ts";
export { type AddResult, Pool } from "./pool/pool.ts";
export { loadFastCurves } from "./precompiles/fast.ts";
export { precompileAddresses, precompiles } from "./precompiles/precompiles.ts";
export { decodeRlp, type Rlp, type RlpLimits, splitRlp, splitRlpList } from "./rlp/decode.ts";
export { encodeRlp, encodeRlpList, type RlpInput } from "./rlp/encode.ts";
export type { MethodCalls } from "./rpc/call-stats.ts";
export { invalidParameters, RpcError } from "./rpc/errors.ts";
export { withLagEvents } from "./rpc/events/lag.ts";
export { type RpcLimits, threadLimits } from "./rpc/limits.ts";
export { namespaces as rpcNamespaces } from "./rpc/methods/method.ts";
export { peersAt } from "./rpc/peers/options.ts";
export { RawJson } from "./rpc/raw-json.ts";
export { type PortOptions, type RpcServer, type ServeOptions, serveOnThisThread } from "./rpc/serve.ts";
export { type MethodHandler, type MethodServerOptions, serveMethods } from "./rpc/serve-methods.ts";
export type { AccessOptions, RequestGuard } from "./rpc/server/access.ts";
export { Backlog } from "./rpc/server/backlog.ts";
export type { Listener } from "./rpc/server/listen.ts";
export { RequestMemory } from "./rpc/server/request-memory.ts";
export { serveRpc, type ThreadOptions } from "./rpc/thread.ts";
export type { Draft } from "./state/draft.ts";
export { type GenesisAccount, type GenesisAllocation, genesisChanges } from "./state/genesis.ts";
export type { AccountProof } from "./state/reader.ts";
export { type KeptState, openStateStore, type StateStore, type StateStoreOptions } from "./state/store.ts";
export type { BlockId } from "./state/versions.ts";
export { signAuthorization } from "./transaction/authorization.ts";
export { checkTransaction } from "./transaction/check.ts";
export {
  decodeTransaction,
  encodeTransaction,
  encodeWithSidecar,
  signingHash,
  signTransaction,
} from "./transaction/codec.ts";
export { recoverSenders } from "./transaction/senders.ts";
export { SYSTEM_SENDER, type SystemCall } from "./transaction/system.ts";
export type {
  BlobSidecar,
  SignedAuthorization,
  Transaction,
  TransactionFields,
  TransactionType,
} from "./transaction/transaction.ts";
export { EMPTY_ROOT } from "./trie/node.ts";
export { trieRoot } from "./trie/root.ts";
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
} from "./types.ts";
export { executeWitness, type WitnessedBlocks } from "./witness/execute.ts";
export { decodeWitness, encodeWitness, type Witness } from "./witness/witness.ts";
