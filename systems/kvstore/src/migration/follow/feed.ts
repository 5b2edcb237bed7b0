/** What the follower runs for each primary of the source: a replication stream, or else a scanner. */
import type { DumpLimits } from "../../rdb/limits.ts";
import type { ImportRecord } from "../import-client.ts";
import type { Progress } from "../progress.ts";
import type { SourcePrimary } from "../source.ts";
import type { Environment } from "./environment.ts";
import type { SourceLost } from "./failures.ts";
import { Router } from "./router.ts";

export interface FeedOptions {
  readonly primary: SourcePrimary;
  readonly limits: DumpLimits;
  readonly carriesFunctions: boolean;
}

export interface Feed {
  /** Of its position in the shards. */
  readonly name: string;
  /** The primary's address. */
  readonly source: string;
  readonly progress: Progress;
  /** What it is retrying. */
  readonly problem: string | undefined;
  /** Once this is set, it takes nothing more from the source. */
  readonly loss: SourceLost | undefined;
  /** Whether it holds something that the store lacks, and the source may not have any more. */
  readonly hasUnsaved: boolean;
  /** Names the present primary. */
  pointTo(primary: SourcePrimary): void;
  /** Called each second with the first shard's record. */
  onHeartbeat?(record: ImportRecord): void;
  /** Resolves with whether it can go on for shards with these records. */
  prepareResume(copy: string, records: readonly ImportRecord[]): Promise<boolean>;
  /** Ends only by a failure, or by the signal. */
  run(copy: string, isResumed: boolean, signal: AbortSignal): Promise<never>;
}

export const routerFor = ({ shards, keysOf }: Environment, options: FeedOptions, source: string): Router =>
  new Router({
    source,
    sourceSlots: options.primary.slots,
    shardSlots: shards.map(({ slots }) => slots),
    carriesFunctions: options.carriesFunctions,
    ...options.limits,
    keysOf,
  });
