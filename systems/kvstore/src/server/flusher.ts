/**
 * Sends replies at the end of a turn of the event loop, after all requests that had arrived were executed. A reply
 * wakes its client; if each one were sent at once, clients would run between the requests of others. Sent together,
 * many replies cost only one wake-up. This does not delay clients, because nothing else happens between the turn's last
 * request and the first reply.
 */
export class ReplyFlusher {
  #waiting: (() => void)[] = [];

  /** Calls `send` at the end of this turn. */
  add(send: () => void): void {
    if (this.#waiting.length === 0) setImmediate(this.#flush);
    this.#waiting.push(send);
  }

  readonly #flush = (): void => {
    const due = this.#waiting;
    this.#waiting = [];
    for (const send of due) send();
  };
}
