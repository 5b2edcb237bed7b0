/**
 * Publish and subscribe. Messages reach the clients that are connected to this member, which is the primary. They are
 * not stored. In cluster mode they travel on to other members (cluster/messages.ts).
 */
import { PushMessage, type Reply, ReplyError } from "../../reply.ts";
import { compileGlob, type Glob } from "../glob.ts";
import type { Session } from "./session.ts";

/** Channels by name, channel patterns, and the channels of SSUBSCRIBE, which are separate from the others. */
export type ChannelKind = "channel" | "pattern" | "shard";

interface Subscription {
  readonly name: Buffer;
  readonly glob: Glob | undefined;
  readonly sessions: Set<Session>;
}

/** The most subscriptions that one client may have. */
const MAX_SUBSCRIPTIONS = 65_536;
const TOO_MANY = new ReplyError("ERR too many subscriptions on one connection");
const NO_MEMORY = new ReplyError("ERR the subscriptions of all clients would need more memory than MAX_COMMAND_MIB");

/** An estimate of a channel's memory. A compiled pattern has a bit for each of its characters and each value of a byte. */
const bytesOf = (kind: ChannelKind, { length }: Buffer): number =>
  kind === "pattern" ? 1500 + 36 * length : 300 + 2 * length;

export class Channels {
  readonly #kinds: Readonly<Record<ChannelKind, Map<string, Subscription>>> = {
    channel: new Map(),
    pattern: new Map(),
    shard: new Map(),
  };
  readonly #maxBytes: number;
  #sizeBytes = 0;

  /** `maxBytes` is for all channels and patterns together. */
  constructor(maxBytes: number) {
    this.#maxBytes = maxBytes;
  }

  /** Returns the refusal if the client, or all clients together, have too many subscriptions. */
  subscribe(session: Session, kind: ChannelKind, name: Buffer): ReplyError | undefined {
    const id = name.toString("latin1");
    if (session.subscriptions[kind].has(id)) return undefined;
    if (countOf(session) >= MAX_SUBSCRIPTIONS) return TOO_MANY;
    const known = this.#kinds[kind].get(id);
    if (!known && this.#sizeBytes + bytesOf(kind, name) > this.#maxBytes) return NO_MEMORY;
    session.subscriptions[kind].add(id);
    if (known) known.sessions.add(session);
    else {
      const glob = kind === "pattern" ? compileGlob(id) : undefined;
      this.#kinds[kind].set(id, { name: Buffer.from(name), glob, sessions: new Set([session]) });
      this.#sizeBytes += bytesOf(kind, name);
    }
    return undefined;
  }

  unsubscribe(session: Session, kind: ChannelKind, name: Buffer): void {
    const id = name.toString("latin1");
    const known = this.#kinds[kind].get(id);
    session.subscriptions[kind].delete(id);
    known?.sessions.delete(session);
    if (known?.sessions.size !== 0) return;
    this.#kinds[kind].delete(id);
    this.#sizeBytes -= bytesOf(kind, name);
  }

  /** Call this when the client has disconnected. */
  forget(session: Session): void {
    for (const kind of ["channel", "pattern", "shard"] as const)
      for (const id of [...session.subscriptions[kind]]) this.unsubscribe(session, kind, Buffer.from(id, "latin1"));
  }

  /** Returns how many clients received the message. */
  publish(kind: "channel" | "shard", name: Buffer, message: Buffer): number {
    const id = name.toString("latin1");
    const word = kind === "shard" ? "smessage" : "message";
    let count = send(this.#kinds[kind].get(id)?.sessions, [word, name, message]);
    if (kind === "shard") return count;
    for (const { name: pattern, glob, sessions } of this.#kinds.pattern.values())
      if (glob?.matches(id)) count += send(sessions, ["pmessage", pattern, name, message]);
    return count;
  }

  /** How many clients would receive a message. */
  audience(kind: "channel" | "shard", name: Buffer): number {
    const id = name.toString("latin1");
    let count = this.#kinds[kind].get(id)?.sessions.size ?? 0;
    if (kind === "channel")
      for (const { glob, sessions } of this.#kinds.pattern.values()) if (glob?.matches(id)) count += sessions.size;
    return count;
  }

  names(kind: ChannelKind): readonly Buffer[] {
    return [...this.#kinds[kind].values()].map(({ name }) => name);
  }

  /** How many clients are subscribed to exactly this channel or pattern. */
  subscribers(kind: ChannelKind, name: Buffer): number {
    return this.#kinds[kind].get(name.toString("latin1"))?.sessions.size ?? 0;
  }
}

/** The client's number of subscriptions as SUBSCRIBE reports it. Those of SSUBSCRIBE are counted separately. */
export const countOf = ({ subscriptions: { channel, pattern } }: Session): number => channel.size + pattern.size;

export const isSubscribed = (session: Session): boolean => countOf(session) + session.subscriptions.shard.size > 0;

function send(sessions: ReadonlySet<Session> | undefined, items: readonly Reply[]): number {
  if (!sessions) return 0;
  const message = new PushMessage(items);
  for (const session of sessions) session.push(message, sessions.size);
  return sessions.size;
}
