/**
 * Byzantine fault-tolerant consensus: validators with more than two thirds of the power decide one block after the
 * other, whatever the others do.
 *
 * ```ts
 * const node = await openBft({
 *   dir, genesis, application, nodeKey, validatorKey, listen: { host: "0.0.0.0", port: 26656 }, peers,
 * });
 * await node.start(); // application.commit(payload, context) is called for each block, in order
 * await node.stop();
 * ```
 */

export type { Block, ChainState, Commit, CommitSignature, Evidence, Header, HeightState, Vote } from "./core/types.ts";
export type { Validator, ValidatorSet } from "./core/validators.ts";
export type { Contradiction, Witness, WitnessOptions } from "./deprecated.ts";
export {
  type DecidedBlock,
  type Equivocation,
  type EquivocationMonitor,
  type EquivocationMonitorOptions,
  watchValidators,
} from "./driver/equivocation-monitor.ts";
export { type ChainSource, findSource, type SourceQuery } from "./driver/find-source.ts";
export { createKey, nodeIdOf } from "./driver/keys.ts";
export type { Bft, BftStatus } from "./driver/node.ts";
export { lastSignedHeight } from "./driver/sign-state.ts";
export { BftError, type BftErrorCode } from "./errors.ts";
export { openBft } from "./open.ts";
export type { BftConnections, BftLimits, BftLogger, BftOptions, BftTiming, Genesis, StateSync } from "./options.ts";
export type {
  Application,
  BlockContext,
  BroadcastContext,
  CommitContext,
  CommitResult,
  Key,
  ProposalContext,
  Snapshots,
  StoredBlock,
  VoteExtension,
} from "./types.ts";
