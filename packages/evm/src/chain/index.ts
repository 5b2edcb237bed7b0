/** One canonical chain on disk: its blocks, its state and its transaction pool. */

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
} from "../backend.ts";
export { verifyChecksum, withChecksum } from "../lmdb/checksum.ts";
export { reportDamage, watchDamage } from "../lmdb/damage.ts";
export { CheckedFile } from "../lmdb/file.ts";
export { openLmdb } from "../lmdb/open.ts";
export type { CheckedTable } from "../lmdb/table.ts";
export { WRITE_BEHIND_OPTIONS, WriteBehind } from "../lmdb/write-behind.ts";
export { WriteQueue } from "../lmdb/write-queue.ts";
export { PoolError, type PoolReason } from "../pool/errors.ts";
export type { PoolLimits } from "../pool/limits.ts";
export { type AddResult, Pool } from "../pool/pool.ts";
export type { Draft } from "../state/draft.ts";
export { type GenesisAccount, type GenesisAllocation, genesisChanges } from "../state/genesis.ts";
export type { AccountProof } from "../state/reader.ts";
export { type KeptState, openStateStore, type StateStore, type StateStoreOptions } from "../state/store.ts";
export type { BlockId } from "../state/versions.ts";
export type { BlockTemplate } from "./build.ts";
export { type Candidate, Chain, type ChainPosition, type HeadEvent } from "./chain.ts";
export { type ChainCopy, type CopyOptions, openCopy } from "./copy.ts";
export { type CopyFileOptions, writeCopy } from "./copy-file.ts";
export { checkChainFiles } from "./files.ts";
export type { NodeService } from "./gateway.ts";
export type { ExportedState, Genesis } from "./genesis.ts";
export { misreadingOf, parseGenesis } from "./genesis-file.ts";
export { genesisHashOf } from "./genesis-state.ts";
export { type ImportResult, importBlocks } from "./import.ts";
export type { BlockRange } from "./make-witness.ts";
export { ChainNode, type NodeOptions } from "./node.ts";
export { type ChainOptions, openChain } from "./open.ts";
export { blocksOfCopy, completeCopy, verifyCopiedBlock, verifyPartialCopy } from "./partial-copy.ts";
export { backendSource, type ThreadChain } from "./thread.ts";
export { verifyCopy } from "./verify-copy.ts";
export { type ChainView, openView } from "./view.ts";
export { type WitnessOptions, WitnessThread, witnessOf } from "./witness-thread.ts";
