/**
 * Sends the core's messages, those first that a caller waits for. Each write to a socket wakes another process, which
 * takes tens of microseconds. So appends go first to the follower that forwarded the latest proposals, and after the
 * leader's own proposals its clients are answered before followers hear of the commit. All messages are still sent in
 * the same turn of the event loop, and those to one member keep their order.
 */
import { type WireEndpoint, workAtEndOfTurn } from "@coracle/wire";
import type { Message } from "../core/messages.ts";
import { encodeMessage } from "./codec.ts";

export class Outbox {
  /** The follower that forwarded the latest proposals; undefined if they were this member's own. */
  proposer: string | undefined;
  readonly #endpoint: Pick<WireEndpoint, "send">;
  readonly #deferred = new Map<string, Message>();

  constructor(endpoint: Pick<WireEndpoint, "send">) {
    this.#endpoint = endpoint;
  }

  send(to: string, message: Message): void {
    this.#sendDeferred(to);
    if (this.#isUrgent(to, message)) this.#endpoint.send(to, encodeMessage(message));
    else {
      this.#deferred.set(to, message);
      workAtEndOfTurn(() => this.#sendDeferred(to));
    }
  }

  #isUrgent(to: string, message: Message): boolean {
    if (message.type !== "append") return true;
    return this.proposer === undefined ? message.entries.length > 0 : to === this.proposer;
  }

  #sendDeferred(to: string): void {
    const message = this.#deferred.get(to);
    if (message === undefined) return;
    this.#deferred.delete(to);
    this.#endpoint.send(to, encodeMessage(message));
  }
}
