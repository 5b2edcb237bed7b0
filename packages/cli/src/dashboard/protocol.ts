/**
 * The types that the dashboard's server streams to its pages. The state is a map from keys to JSON values, called rows,
 * and only changed rows are sent. Only types belong here, because the pages import this file too.
 */

/** One line of the stream that a page reads. */
export interface Message {
  /** Rows that have changed, by key. Null means that a row has gone. */
  readonly rows?: Readonly<Record<string, unknown>>;
  /** New log lines and events. */
  readonly lines?: readonly FeedLine[];
}

/** Rows with a fixed key: the name of the field. */
export interface SingleRows {
  /** The id of the group that this page shows. */
  readonly view: string;
  readonly groups: readonly GroupRow[];
  readonly health: Health;
  /** Only for systems that can be backed up. */
  readonly backups: Health;
  readonly actions: readonly ActionRow[];
  readonly drills: DrillChoice;
  /** The drill that is running, or else the last one. */
  readonly drill: DrillRow;
}

/** Collections of rows. Their keys have the form `field/id`, such as `pod/kvstore/kvstore-0`. */
export interface ManyRows {
  readonly pod: PodRow;
  readonly fault: FaultRow;
  readonly mark: DrillFaultRow;
  /** One second of the drill, as ten counts of 100 ms each. The key ends with the number of the second. */
  readonly second: readonly Counts[];
}

/** A system, or the other pods of a namespace. */
export interface GroupRow {
  readonly id: string;
  readonly title: string;
  readonly ready: number;
  /** How many pods it should have. */
  readonly pods: number;
}

export interface Health {
  readonly state: "well" | "waiting" | "ill";
  /** One sentence. */
  readonly text: string;
}

export interface PodRow {
  readonly name: string;
  readonly namespace: string;
  readonly node: string;
  readonly address: string;
  readonly ready: boolean;
  /** Why it is not ready, in a few words. */
  readonly why?: string;
  readonly role: string;
  readonly leads: boolean;
  readonly restarts: number;
  /** Title and value of each detail that the pod reports, such as lag or block height. */
  readonly facts: readonly (readonly [string, string])[];
  /** Whether a fault separates it from other pods. */
  readonly isCut: boolean;
  /** The ids of the actions that would not affect its programs. */
  readonly refusedActions?: readonly string[] | undefined;
}

/** Something that a person can do to a pod. */
export interface ActionRow {
  readonly id: string;
  readonly title: string;
  readonly effect: string;
  /** Whether the fault has a duration, as opposed to a one-off such as a kill. */
  readonly lasts: boolean;
  /** The equivalent command line, with the placeholders {namespace}, {pod} and {seconds}. */
  readonly command: string;
}

/** A fault that is in force. */
export interface FaultRow {
  readonly name: string;
  readonly title: string;
  /** The affected pods as `namespace/name`, or nodes by name. */
  readonly affected: readonly string[];
  /** When it ends by itself, in milliseconds since 1970. */
  readonly until?: number;
}

export interface DrillChoice {
  /** The faults that a drill of this system can inject. The first one is the usual one. */
  readonly faults: readonly { readonly name: string; readonly summary: string }[];
  /** The equivalent command line, with the placeholder {fault}. */
  readonly command: string;
}

export interface DrillRow {
  /** The names of its faults. */
  readonly title: string;
  /** ISO 8601. */
  readonly startedAt: string;
  /** `held`: all guarantees held. `broken`: one was violated. `ended`: there is no verdict. */
  readonly state: "running" | "held" | "broken" | "ended";
  /** What it is doing, or the verdict. */
  readonly text: string;
}

/** Reads, writes and failures of a tenth of a second. */
export type Counts = readonly [number, number, number];

/** A fault of the drill. Times are in milliseconds: `atMs` since the start of the drill, the others since the fault. */
export interface DrillFaultRow {
  readonly fault: string;
  readonly target: string;
  readonly atMs: number;
  readonly detectedMs?: number;
  readonly electedMs?: number;
  readonly firstWriteMs?: number;
  readonly newLeader?: string;
  readonly downtimeMs: number;
}

/** A line of a log, or an event. */
export interface FeedLine {
  /** Increases with every line. */
  readonly id: number;
  /** ISO 8601. */
  readonly at: string;
  /** The pod, or the object that the event is about. */
  readonly from: string;
  readonly text: string;
  readonly kind: "log" | "event" | "warning";
}
