/**
 * The settings that belong to the rollup and not to one sequencer. They are one replicated database record, so that all
 * sequencers agree on them, and an upgrade changes none: a rollup without the record goes on as the first version ran
 * it.
 */
import { recordNames } from "./names.ts";
import type { RecordChange, Records } from "./records.ts";

export interface Policy {
  /** The time between two blocks while the rollup is idle (`leader/idle.ts`). 0: as at any other time. */
  readonly idleBlockMs: number;
  /** The time between two commitments while it is idle. 0: as at any other time. */
  readonly idleCommitMs: number;
  /** The height from which on the blocks' data goes to Bitcoin. 0: only hashes do. */
  readonly dataFrom: number;
  /** The height from which the bridge has nodes check blocks against Bitcoin (`records/activation.ts`). 0: never. */
  readonly checksFrom: number;
}

export const FIRST_VERSION_POLICY: Policy = { idleBlockMs: 0, idleCommitMs: 0, dataFrom: 0, checksFrom: 0 };
/** What a new rollup begins with. */
export const DEFAULT_POLICY: Policy = { idleBlockMs: 15_000, idleCommitMs: 3_600_000, dataFrom: 1, checksFrom: 1 };

export function policyIn(records: Records): Policy {
  const found = records.get(recordNames.policy);
  return found ? { ...FIRST_VERSION_POLICY, ...JSON.parse(Buffer.from(found).toString()) } : FIRST_VERSION_POLICY;
}

/** Whether the data of all blocks after this height goes to Bitcoin. */
export const postsDataAfter = ({ dataFrom }: Policy, height: bigint): boolean =>
  dataFrom > 0 && dataFrom <= height + 1n;

export const policyChange = (policy: Policy): RecordChange => [recordNames.policy, Buffer.from(JSON.stringify(policy))];
