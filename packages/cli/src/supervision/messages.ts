/** What a supervised command tells its supervisor. Every message is also a sign of life. */
export interface Message {
  /** The file of a user's module that is about to be loaded. */
  readonly module?: string;
  readonly limits?: Partial<Limits>;
  /** What the module did wrong. */
  readonly failure?: string;
  /** For a supervisor that shows it itself. On stdout, it would mix with what the module prints. */
  readonly result?: unknown;
  /** The command has ended, and its output is written. */
  readonly exitCode?: number;
}

/** When the supervisor kills the command. */
export interface Limits {
  /** How long its event loop may be blocked. */
  readonly blockedMs: number;
  /** How long it may take to end, once it was asked to. */
  readonly stopMs: number;
}

/** Set in the environment of a supervised command. */
export const SUPERVISED = "CORACLE_SUPERVISED";
export const HEARTBEAT_MS = 250;
/** Neither Ctrl-C, nor a cancelled CI job, nor a closed terminal may leave the leader frozen or cut off. */
export const STOP_SIGNALS = ["SIGINT", "SIGTERM", "SIGHUP"] as const;
