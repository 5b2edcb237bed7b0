/** A connection's settings: CLIENT REPLY, NO-EVICT, NO-TOUCH and TRACKING, and the user that it logged in as. */
import type { TrackingMode } from "./tracking.ts";

export const DEFAULT_USER = "default";

/** How many of the following replies are left out. */
export const REPLIES = { ON: 0, SKIP: 2, OFF: Number.POSITIVE_INFINITY } as const;

export class ClientState {
  user = DEFAULT_USER;
  /** What checking the present group of commands against the user's rules has cost, in steps of store/meter.ts. */
  checkSteps = 0;
  isNoEvict = false;
  /** Whether the client has sent READONLY, and so accepts the data of a replica. */
  isReadonly = false;
  /** Whether the client's reads, except TOUCH, don't count as uses of their keys. */
  isNoTouch = false;
  /** How many replies to leave out, counted from the command that set this; undefined if nothing has changed. */
  #silence: number | undefined;
  #isMute = false;
  tracking: TrackingMode | undefined;
  /** How long the command that runs now has only been waiting. */
  #waitedMs = 0;

  setSilence(replies: keyof typeof REPLIES): void {
    if (replies === "SKIP" && this.#isMute) return;
    this.#isMute = replies === "OFF";
    this.#silence = REPLIES[replies];
  }

  /** Returns and clears what CLIENT REPLY has set since the last call. */
  takeSilence(): number | undefined {
    const silence = this.#silence;
    this.#silence = undefined;
    return silence;
  }

  waited(ms: number): void {
    this.#waitedMs += ms;
  }

  /** Returns and clears the waiting time since the last call. */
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
    this.setSilence("ON");
    this.tracking = undefined;
  }
}
