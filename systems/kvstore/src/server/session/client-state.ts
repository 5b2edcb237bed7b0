/** A connection's settings: CLIENT REPLY, NO-EVICT, NO-TOUCH and TRACKING, and the user that it logged in as. */
import type { TrackingMode } from "./tracking.ts";

export const DEFAULT_USER = "default";

/** By mode of CLIENT REPLY. The count includes the reply to CLIENT REPLY itself. */
export const REPLIES_TO_SKIP = { ON: 0, SKIP: 2, OFF: Number.POSITIVE_INFINITY } as const;

export class ClientState {
  user = DEFAULT_USER;
  /** The cost of the ACL checks for the current group of pipelined commands, in steps of work (store/meter.ts). */
  checkSteps = 0;
  isNoEvict = false;
  /** Whether the client has sent READONLY, and so accepts the data of a replica. */
  isReadonly = false;
  /** Set by CLIENT CAPA redirect. As in Valkey, RESET leaves it. */
  followsRedirects = false;
  /** Whether the client knows that this member is a replica, and has not come here by mistake (redirects.ts). */
  hasChosenReplica = false;
  /** Whether it has sent one of `MEMBER_COMMANDS` (redirects.ts). */
  knowsMembers = false;
  /** Whether its connection comes through a former primary (../switchover). */
  isRelayed = false;
  /** Whether the command that a switchover has last held is a blocking one, such as BRPOP (../switchover/drain.ts). */
  isFetcher = false;
  /** When the current command began to block, perhaps at a former primary. */
  blockedSince: number | undefined;
  /** The disconnect makes it ask for the role again. StackExchange.Redis would otherwise ask up to a minute later. */
  endsAtPromotion = false;
  /** Whether the client's reads, except TOUCH, don't count as uses of their keys. */
  isNoTouch = false;
  /** Whether the client has sent IMPORT READ, and so accepts half a copy. */
  readsImport = false;
  /** Set by CLIENT REPLY, until the connection picks it up. */
  #repliesToSkip: number | undefined;
  #areRepliesOff = false;
  tracking: TrackingMode | undefined;
  /** How long the current command was blocked, which SLOWLOG does not count. */
  #waitedMs = 0;

  setReplyMode(replies: keyof typeof REPLIES_TO_SKIP): void {
    if (replies === "SKIP" && this.#areRepliesOff) return;
    this.#areRepliesOff = replies === "OFF";
    this.#repliesToSkip = REPLIES_TO_SKIP[replies];
  }

  /** Returns and clears what CLIENT REPLY has set since the last call. */
  takeRepliesToSkip(): number | undefined {
    const count = this.#repliesToSkip;
    this.#repliesToSkip = undefined;
    return count;
  }

  waited(ms: number): void {
    this.#waitedMs += ms;
  }

  takeWaitedMs(): number {
    const ms = this.#waitedMs;
    this.#waitedMs = 0;
    return ms;
  }

  /** Restores the settings of a new connection. */
  reset(): void {
    this.user = DEFAULT_USER;
    this.isNoEvict = false;
    this.isReadonly = false;
    this.isNoTouch = false;
    this.readsImport = false;
    this.setReplyMode("ON");
    this.tracking = undefined;
  }
}
