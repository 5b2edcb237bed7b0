/** Validates the options of `openReplicatedLog`, and fills in their defaults. */
import type { Damage } from "@coracle/base/integrity";
import type { WireLimits, WireProof, WireTls } from "@coracle/wire";
import { LeaseLogError } from "../errors.ts";
import {
  DEFAULT_LIMITS,
  DEFAULT_TIMING,
  FAST_HEARTBEAT_MS,
  type LogClock,
  type LogLimits,
  type LogMetrics,
  type LogSink,
  type LogTiming,
  type ReplicatedLogOptions,
  resolveNumbers,
} from "../options.ts";
import type { LeaderElection, LongEntryPreparer, PeerDirectory, ReplicationMode, StateMachine } from "../types.ts";
import { silentLogger, systemClock } from "./clock.ts";

export const DEFAULT_ANNOTATION = "coracle.dev/in-sync";
export const DEFAULT_CLUSTER = "default";

/** What a log needs of the `DataGuard` that opened it. */
export interface GuardHooks {
  readonly dir: string;
  readonly skipEntry: string | undefined;
  onDamage(damage: Damage): void;
  onRepairGranted(): void;
  /** A snapshot begins to arrive. `received` is kept up to date. */
  onCopy(received: { readonly bytes: number; readonly totalBytes: number }): void;
  onTick(disk: { readonly isWhole: boolean; readonly isFull: boolean }): void;
  makeRoom(): void;
  restart(reason: string): void;
}

/** The options with every default filled in. */
export interface Settings {
  readonly id: string;
  readonly dir: string;
  readonly election: LeaderElection;
  readonly peers: PeerDirectory;
  readonly stateMachine: StateMachine;
  readonly longEntries: LongEntryPreparer | undefined;
  readonly mode: ReplicationMode;
  readonly minInSync: number;
  readonly listen: boolean;
  readonly host: string;
  readonly port: number;
  readonly cluster: string;
  readonly tls: WireTls | false | undefined;
  readonly proof: WireProof | undefined;
  readonly failsafe: boolean;
  readonly fastFailover: boolean;
  readonly isFull: () => boolean;
  readonly isShort: () => boolean;
  readonly hasRoomFor: (sizeBytes: number) => boolean;
  readonly annotation: string;
  readonly commandsVersion: number;
  readonly clock: LogClock;
  readonly wallClock: () => number;
  readonly guard?: GuardHooks;
  readonly random: () => number;
  readonly logger: LogSink;
  readonly metrics: LogMetrics;
  readonly timing: Required<LogTiming>;
  readonly limits: LogLimits;
  readonly wire: Partial<WireLimits>;
}

/** Throws LeaseLogError `invalid-options`. */
export function resolveSettings(options: ReplicatedLogOptions): Settings {
  const { minInSync = 1 } = options;
  if (!Number.isInteger(minInSync) || minInSync < 1) {
    throw new LeaseLogError("invalid-options", `minInSync must be a whole number above 0, not ${minInSync}`);
  }
  if (options.mode !== "sync" && options.mode !== "async") {
    throw new LeaseLogError("invalid-options", `mode must be "sync" or "async", not ${JSON.stringify(options.mode)}`);
  }
  const fastFailover = options.mode === "sync" && (options.fastFailover ?? false);
  const defaults = fastFailover ? { ...DEFAULT_TIMING, heartbeatMs: FAST_HEARTBEAT_MS } : DEFAULT_TIMING;
  return {
    id: options.id,
    dir: options.dir,
    election: options.arbiter,
    peers: options.peers,
    stateMachine: options.stateMachine,
    longEntries: options.longEntries,
    mode: options.mode,
    minInSync,
    listen: options.listen ?? true,
    host: options.host,
    port: options.port,
    cluster: options.cluster ?? DEFAULT_CLUSTER,
    tls: options.tls,
    proof: options.proof,
    failsafe: options.failsafe ?? true,
    fastFailover,
    isFull: options.isFull ?? (() => false),
    isShort: options.isShort ?? (() => false),
    hasRoomFor: options.hasRoomFor ?? (() => true),
    annotation: options.annotation ?? DEFAULT_ANNOTATION,
    commandsVersion: options.commandsVersion ?? 0,
    clock: withRandomOffset(options.clock ?? clockOf(options.arbiter), options.random ?? Math.random),
    wallClock: options.wallClock ?? (() => Date.now()),
    random: options.random ?? Math.random,
    logger: options.logger ?? silentLogger,
    metrics: options.metrics ?? {},
    timing: resolveNumbers<Required<LogTiming>>(defaults, options.timing, "timing"),
    limits: resolveNumbers(DEFAULT_LIMITS, options.limits, "limits"),
    wire: options.wire ?? {},
  };
}

const clockOf = (election: LeaderElection): LogClock =>
  election.now ? { ...systemClock, now: election.now.bind(election) } : systemClock;

/**
 * Starts the clock at a random time. Peers echo its timestamps, and the offset distinguishes those from an earlier
 * process's. Below 2^40 they are exact to a microsecond.
 */
function withRandomOffset(clock: LogClock, random: () => number): LogClock {
  const offsetMs = Math.floor(random() * 2 ** 40);
  return { now: () => clock.now() + offsetMs, every: clock.every.bind(clock), after: clock.after.bind(clock) };
}
