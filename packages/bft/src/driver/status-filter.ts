/**
 * Leaves out status messages that would tell a peer nothing. Nodes spend most of their time in the pause between two
 * blocks. Two nodes that pause at the same height have nothing to send each other, so each reports that only once.
 */
import type { Status } from "../core/types.ts";

export class StatusFilter {
  /** By peer: the height at which the last status was paused, or undefined if it was not. */
  readonly #sent = new Map<string, number | undefined>();
  readonly #received = new Map<string, number | undefined>();

  isNeeded(peer: string, status: Status): boolean {
    const height = pausedHeight(status);
    return height === undefined || this.#sent.get(peer) !== height || this.#received.get(peer) !== height;
  }

  onSent(peer: string, status: Status): void {
    this.#sent.set(peer, pausedHeight(status));
  }

  onReceived(peer: string, status: Status): void {
    this.#received.set(peer, pausedHeight(status));
  }

  /** Call this when a connection opens or closes, because the peer may have restarted. */
  forget(peer: string): void {
    this.#sent.delete(peer);
    this.#received.delete(peer);
  }
}

const pausedHeight = ({ isPaused, height }: Status): number | undefined => (isPaused ? height : undefined);
