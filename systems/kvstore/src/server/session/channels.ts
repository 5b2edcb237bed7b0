/**
 * Publish and subscribe. Messages reach the clients that are connected to this member, which is the primary. They are
 * not stored. In cluster mode they travel on to other members (cluster/messages.ts).
 */
import { fromLatin1, latin1 } from "../../buffers.ts";
import { PushMessage, type Reply, ReplyError } from "../../reply.ts";
import { type MaybePromise, mapInTurns } from "../../turns.ts";
import { compileGlob, type Glob } from "../glob.ts";
import { GlobIndex } from "../glob-index.ts";
import type { Session } from "./session.ts";

/** Channels by name, channel patterns, and the channels of SSUBSCRIBE, which are separate from the others. */
export type ChannelKind = "channel" | "pattern" | "shard";

interface Subscription {
  readonly sessions: Set<Session>;
}

interface Pattern extends Subscription {
  readonly glob: Glob;
  readonly bytes: Buffer;
}

const isPattern = (subscription: Subscription): subscription is Pattern => "glob" in subscription;

/** Up to this many channels are handled without yielding to other clients. */
export const FEW_CHANNELS = 1000;

/**
 * @limit kvstore: subscriptions of one client | further subscriptions are refused. The memory of all clients'
 * subscriptions is also limited, to `MAX_COMMAND_MIB`
 */
const MAX_CLIENT_SUBSCRIPTIONS = 65_536;
const TOO_MANY = new ReplyError("ERR too many subscriptions on one connection");
const NO_MEMORY = new ReplyError("ERR the subscriptions of all clients would need more memory than MAX_COMMAND_MIB");

/**
 * The maximum cost of matching one channel against all patterns, in passes over its name (`Glob.scans`).
 * @limit kvstore: subscribed patterns that share a literal prefix and contain `?`, `[`, `\` or several `*`. Long
 * patterns count more than once | PSUBSCRIBE is refused. Give the patterns different literal prefixes
 */
const MAX_SCANS = 4096;
const TOO_MANY_SCANS = new ReplyError(
  `ERR a channel would have to be searched for more than ${MAX_SCANS} patterns; begin them with different literal text, or use one * and no other wildcard`,
);
/** Limits a channel name's length times the scans. Keyspace events stay below it, so only PUBLISH can be refused. */
const MAX_SCANNED_BYTES = MAX_SCANS * 2048;
const TOO_LONG = new ReplyError("ERR the name of the channel is too long to be searched for all subscribed patterns");

/** A channel's estimated memory. A pattern's characters are overcharged, which also bounds the matching time. */
const bytesOf = (kind: ChannelKind, { length }: string): number =>
  kind === "pattern" ? 1400 + 35 * length : 200 + length;

/** The estimated memory for each subscriber of a channel. */
const subscriberBytesOf = ({ length }: string): number => 100 + length;

export class Channels {
  readonly #kinds: Readonly<Record<ChannelKind, Map<string, Subscription>>> = {
    channel: new Map(),
    pattern: new Map(),
    shard: new Map(),
  };
  readonly #patterns = new GlobIndex<Pattern>();
  readonly #maxBytes: number;
  #sizeBytes = 0;

  /** `maxBytes` is for all channels and patterns together. */
  constructor(maxBytes: number) {
    this.#maxBytes = maxBytes;
  }

  /** Returns the refusal if the client, or all clients together, have too many subscriptions. */
  subscribe(session: Session, kind: ChannelKind, name: Buffer): ReplyError | undefined {
    const id = latin1(name);
    if (session.subscriptions[kind].has(id)) return undefined;
    if (totalOf(session) >= MAX_CLIENT_SUBSCRIPTIONS) return TOO_MANY;
    const known = this.#kinds[kind].get(id);
    const bytes = subscriberBytesOf(id) + (known ? 0 : bytesOf(kind, id));
    if (this.#sizeBytes + bytes > this.#maxBytes) return NO_MEMORY;
    const subscription = known ?? this.#createSubscription(kind, id);
    if (!subscription) return TOO_MANY_SCANS;
    subscription.sessions.add(session);
    session.subscriptions[kind].add(id);
    this.#sizeBytes += bytes;
    return undefined;
  }

  /** `id` is the name as Latin-1 text. */
  unsubscribe(session: Session, kind: ChannelKind, id: string): void {
    const known = this.#kinds[kind].get(id);
    if (!known?.sessions.delete(session)) return;
    session.subscriptions[kind].delete(id);
    this.#sizeBytes -= subscriberBytesOf(id);
    if (known.sessions.size > 0) return;
    this.#kinds[kind].delete(id);
    if (isPattern(known)) this.#patterns.delete(known);
    this.#sizeBytes -= bytesOf(kind, id);
  }

  /** Ends all subscriptions of a client. With very many, yields to other clients in between. */
  forget(session: Session): MaybePromise<unknown> {
    if (!isSubscribed(session)) return undefined;
    const steps = (["channel", "pattern", "shard"] as const).flatMap((kind) =>
      Array.from(session.subscriptions[kind], (id) => () => this.unsubscribe(session, kind, id)),
    );
    return steps.length > FEW_CHANNELS ? mapInTurns(steps, (step) => step()) : steps.map((step) => step());
  }

  /** Returns how many clients received the message, or why none did. */
  publish(kind: "channel" | "shard", name: Buffer, message: Buffer): number | ReplyError {
    const id = latin1(name);
    const patterns = this.#matching(kind, id);
    if (patterns instanceof ReplyError) return patterns;
    let count = send(this.#kinds[kind].get(id)?.sessions, [kind === "shard" ? "smessage" : "message", name, message]);
    for (const pattern of patterns) count += send(pattern.sessions, ["pmessage", pattern.bytes, name, message]);
    return count;
  }

  /** What `publish` would return. */
  countReceivers(kind: "channel" | "shard", name: Buffer): number | ReplyError {
    const patterns = this.#matching(kind, latin1(name));
    if (patterns instanceof ReplyError) return patterns;
    return patterns.reduce((count, { sessions }) => count + sessions.size, this.subscribers(kind, name));
  }

  count(kind: ChannelKind): number {
    return this.#kinds[kind].size;
  }

  /** As Latin-1 text. */
  names(kind: ChannelKind): readonly string[] {
    return [...this.#kinds[kind].keys()];
  }

  /** How many clients are subscribed to exactly this channel or pattern. */
  subscribers(kind: ChannelKind, name: Buffer): number {
    return this.#kinds[kind].get(latin1(name))?.sessions.size ?? 0;
  }

  /** Undefined for a pattern that would make some channel too costly. */
  #createSubscription(kind: ChannelKind, id: string): Subscription | undefined {
    const sessions = new Set<Session>();
    const subscription = kind === "pattern" ? { sessions, glob: compileGlob(id), bytes: fromLatin1(id) } : { sessions };
    if (isPattern(subscription)) {
      this.#patterns.add(subscription);
      if (this.#patterns.maxScans > MAX_SCANS) return void this.#patterns.delete(subscription);
    }
    this.#kinds[kind].set(id, subscription);
    return subscription;
  }

  #matching(kind: "channel" | "shard", id: string): readonly Pattern[] | ReplyError {
    const found: Pattern[] = [];
    if (kind === "shard" || this.#kinds.pattern.size === 0) return found;
    if (id.length * this.#patterns.maxScans > MAX_SCANNED_BYTES) return TOO_LONG;
    this.#patterns.someCandidate(id, (pattern) => {
      if (pattern.glob.matches(id)) found.push(pattern);
      return false;
    });
    return found;
  }
}

/** The client's number of subscriptions as SUBSCRIBE reports it. Those of SSUBSCRIBE are counted separately. */
export const countSubscriptions = ({ subscriptions: { channel, pattern } }: Session): number =>
  channel.size + pattern.size;

const totalOf = (session: Session): number => countSubscriptions(session) + session.subscriptions.shard.size;

export const isSubscribed = (session: Session): boolean => totalOf(session) > 0;

function send(sessions: ReadonlySet<Session> | undefined, items: readonly Reply[]): number {
  if (!sessions) return 0;
  const message = new PushMessage(items);
  for (const session of sessions) session.push(message, sessions.size);
  return sessions.size;
}
