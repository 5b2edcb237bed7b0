/** The server state that all client sessions share. */

import type { Logger } from "@coracle/pod";
import type { Reply } from "../../reply.ts";
import type { Query } from "../../store/apply/operations.ts";
import type { WorkLimits } from "../../store/meter.ts";
import type { TurnQueue } from "../../turns.ts";
import type { CounterRates } from "../activity/counter-rates.ts";
import type { Backend } from "../backend.ts";
import type { ScanCursors } from "../cursors.ts";
import type { Departures } from "../departures.ts";
import type { ReplyFlusher } from "../flusher.ts";
import type { InputBudget } from "../input-budget.ts";
import type { MetadataWriter } from "../metadata.ts";
import type { OutputBudget } from "../output-budget.ts";
import type { Passwords } from "../passwords.ts";
import type { Proposer } from "../proposer.ts";
import type { LongReads } from "../reads/long-reads.ts";
import type { RunQueue } from "../run-queue.ts";
import type { RuntimeConfig } from "../runtime-config.ts";
import type { ScriptCache } from "../scripts/cache.ts";
import type { Libraries } from "../scripts/libraries.ts";
import type { LongScript } from "../scripts/long-script.ts";
import type { Settings } from "../settings/settings.ts";
import type { ServerStats } from "../stats.ts";
import type { Watchers } from "../watchers.ts";
import type { CommandStats } from "./activity.ts";
import type { Channels } from "./channels.ts";
import type { Command } from "./command.ts";
import type { KeyEvents } from "./events.ts";
import type { Eviction } from "./eviction.ts";
import type { LookupCounter } from "./lookup-counter.ts";
import type { Monitors } from "./monitors.ts";
import type { ClientPause } from "./pause.ts";
import type { Router } from "./router.ts";
import type { Session } from "./session.ts";
import type { Tracking } from "./tracking.ts";
import type { Users } from "./users.ts";
import type { Waiters } from "./waiters.ts";

export interface ClientConnection {
  /** Sends a message that the client has not asked for. Disconnects a client that does not read its messages. */
  push(reply: Reply, recipients?: number): void;
  /** Bytes received of a request that is not complete yet. */
  readonly pendingBytes: number;
  /** Bytes of replies that the client has not accepted yet. */
  readonly unsentBytes: number;
  /** Whether the client has ended its side of the connection, or was disconnected. */
  readonly hasLeft: boolean;
  /** Call this when the client blocks, so that a disconnect is still noticed. */
  keepReading(): void;
  /** Disconnects the client at once. */
  destroy(): void;
}

/** Add no getters: V8 would store the object as a hash table, and each request reads it many times. */
export interface ServerContext {
  readonly backend: Backend;
  /** Undefined for a member that can't have shards. */
  readonly router: Router | undefined;
  readonly proposer: Proposer;
  readonly maySplitStrings: boolean;
  readonly flusher: ReplyFlusher;
  readonly departures: Departures;
  readonly runQueue: RunQueue;
  readonly inputBudget: InputBudget;
  readonly outputBudget: OutputBudget;
  readonly workLimits: WorkLimits;
  readonly longReads: LongReads;
  readonly cursors: ScanCursors;
  readonly scripts: ScriptCache;
  readonly channels: Channels;
  /** Sends the messages of scripts and transactions, in the order of their commits. */
  readonly afterCommit: TurnQueue;
  readonly waiters: Waiters;
  readonly watchers: Watchers;
  readonly events: KeyEvents;
  readonly eviction: Eviction;
  readonly config: RuntimeConfig;
  readonly settings: Settings;
  readonly commandStats: CommandStats;
  readonly counterRates: CounterRates;
  readonly lookups: LookupCounter;
  readonly pause: ClientPause;
  readonly monitors: Monitors;
  readonly longScript: LongScript;
  readonly tracking: Tracking;
  readonly metadata: MetadataWriter;
  readonly libraries: Libraries;
  readonly users: Users;
  readonly findCommand: (name: string) => Command | undefined;
  /** Answers read commands inside transactions. */
  readonly query: Query;
  readonly stats: ServerStats;
  sessions(): readonly Session[];
  /** The session's connection; undefined once it is closed. */
  connectionOf(session: Session): ClientConnection | undefined;
  readonly logger: Pick<Logger, "info" | "warn" | "error">;
  readonly startedAt: number;
  readonly runId: string;
  readonly port: number;
  /** Whether the server has a certificate for its clients. */
  hasTls(): boolean;
  readonly maxClients: number;
  /** 0 if idle clients stay connected. */
  readonly idleTimeoutMs: number;
  /** The longest argument that a request may have. */
  readonly maxBulkBytes: number;
  /** If there are any, clients must log in with one of them (AUTH). */
  readonly passwords: Passwords;
}
