/** The types of `monitorIntegrity`. */
import type {
  Damage,
  ElectionReport,
  IntegrityProblem,
  IntegrityReport,
  MemberDigest,
  Pace,
  Quarantine,
} from "@coracle/base/integrity";
import type { HealthServer } from "../health/types.ts";
import type { Logger } from "../logging/types.ts";

/** What a system knows about one member's stored data. */
export interface IntegritySource {
  /**
   * Scrubs all files once, and compares with the other members if that is this member's task. Rejects with an error
   * that `damageIn` recognizes if it finds damage, and with any other if it could not check.
   */
  check(pace: Pace): Promise<void>;
  /** Called with what `check` found. The member must stop serving and leading, and begin its repair. */
  onDamage(damage: Damage): void;
  /** What is known to be wrong now, however it was found. Must be cheap. */
  problem(): IntegrityProblem | undefined;
  /** See `IntegrityReport.warnings`. Must be cheap. */
  warnings?(): readonly string[];
  /** See `IntegrityReport.election`. Must be cheap. */
  election?(): ElectionReport | undefined;
  /** See `IntegrityReport.emptyDisk`. Must be cheap. */
  emptyDisk?(): string | undefined;
  /** See `IntegrityReport.appliedIndex`. Must be cheap. */
  appliedIndex?(): number | undefined;
  /** See `IntegrityReport.copiedBytes`. Must be cheap. */
  copiedBytes?(): number | undefined;
  copyTotalBytes?(): number | undefined;
  /**
   * A leader's: those of all members from its last comparison. A chain's member: its own, at its newest final heights.
   * Must be cheap.
   */
  digests(): readonly MemberDigest[];
}

export interface IntegrityOptions {
  readonly source: IntegritySource;
  readonly health: Pick<HealthServer, "metrics" | "ready" | "serveJson" | "serveAction">;
  readonly logger: Logger;
  /** The pod's name. */
  readonly member: string;
  /** The members of one group, such as a shard, hold the same data. Default: all do. */
  readonly group?: string | undefined;
  /** Of the metrics' names. */
  readonly prefix: string;
  readonly quarantine?: Pick<Quarantine, "repairs" | "lastRepair"> | undefined;
  /** From the end of one background check to the start of the next; default 60 s. The first starts after a sixth of it. */
  readonly intervalMs?: number | undefined;
}

export interface IntegrityMonitor {
  start(): void;
  /** Resolves once no check reads the files any more. */
  stop(): Promise<void>;
  report(): IntegrityReport;
}
