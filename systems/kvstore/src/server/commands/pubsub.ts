/** SUBSCRIBE, PUBLISH and related commands. */
import { fromLatin1, latin1 } from "../../buffers.ts";
import { MultipleReplies, PushMessage, type Reply, ReplyError } from "../../reply.ts";
import { andThen, type MaybePromise, mapInTurns } from "../../turns.ts";
import { checkPrimary } from "../access.ts";
import { activeShards } from "../backend.ts";
import { forward } from "../cluster/messages.ts";
import { type Args, at } from "../command.ts";
import { encoded } from "../encoded-reply.ts";
import { compileGlob } from "../glob.ts";
import { type ChannelKind, countSubscriptions, FEW_CHANNELS, isSubscribed } from "../session/channels.ts";
import type { SessionCommand } from "../session/command.ts";
import type { Session } from "../session/session.ts";
import { containerCommand, type Subcommands } from "./container.ts";

const reportedCount = (session: Session, kind: ChannelKind): number =>
  kind === "shard" ? session.subscriptions.shard.size : countSubscriptions(session);

/** In cluster mode, messages reach the replicas too. Some clients subscribe at any member. */
const checkNotReplica = ({ server: { backend } }: Session): ReplyError | undefined =>
  activeShards(backend) ? undefined : checkPrimary(backend);

/** Calls `each` for every channel and returns the confirmations. With many channels, yields to other clients. */
function confirm<T>(session: Session, names: readonly T[], each: (name: T) => Reply): MaybePromise<Reply> {
  if (names.length <= FEW_CHANNELS) return new MultipleReplies(names.map(each));
  // No message may come before the confirmation of its channel.
  session.holdPushes();
  const replies = mapInTurns(names, (name) => encoded(each(name), session.respVersion));
  return andThen(replies, (all) => new MultipleReplies(all));
}

/** Shard channels belong to slots, as keys do. */
const subscriptionTraits = (kind: ChannelKind) =>
  ({
    kind: "session",
    flags: ["pubsub", "allow-subscribed"],
    ...(kind === "shard" && { channels: [1, -1, 1] as const }),
  }) as const;

const subscribeCommand = (word: string, kind: ChannelKind, summary: string): SessionCommand => ({
  ...subscriptionTraits(kind),
  name: word,
  arity: -2,
  channelArgs: kind === "pattern" ? "patterns" : "all",
  summary,
  mayYield: (_, names) => names.length > FEW_CHANNELS,
  run: (session, names) =>
    checkNotReplica(session) ??
    confirm(
      session,
      names,
      (name) =>
        session.server.channels.subscribe(session, kind, name) ??
        new PushMessage([word, Buffer.from(name), reportedCount(session, kind)]),
    ),
});

/** Without names, unsubscribes from all. */
const unsubscribeCommand = (word: string, kind: ChannelKind, summary: string): SessionCommand => ({
  ...subscriptionTraits(kind),
  name: word,
  arity: -1,
  summary,
  mayYield: (session, names) => (names.length || session.subscriptions[kind].size) > FEW_CHANNELS,
  run: (session, given) => {
    const ids = given.length > 0 ? given.map(latin1) : [...session.subscriptions[kind]];
    if (ids.length === 0) return new PushMessage([word, null, reportedCount(session, kind)]);
    return confirm(session, ids, (id) => {
      session.server.channels.unsubscribe(session, kind, id);
      return new PushMessage([word, fromLatin1(id), reportedCount(session, kind)]);
    });
  },
});

const publishCommand = (word: string, kind: "channel" | "shard", summary: string): SessionCommand => ({
  kind: "session",
  name: word,
  arity: 3,
  flags: ["pubsub", "fast", "may-replicate", "allow-script", "deny-busy"],
  channelArgs: "first",
  ...(kind === "shard" && { channels: [1, 1, 1] }),
  summary,
  run: (session, args) => {
    const { backend, channels } = session.server;
    const [name, message] = [at(args, 0), at(args, 1)];
    if (isSubscribed(session)) session.holdPushes();
    const reply = checkNotReplica(session) ?? channels.publish(kind, Buffer.from(name), Buffer.from(message));
    const shards = activeShards(backend);
    if (shards && !(reply instanceof ReplyError)) forward(shards, backend, kind, name, message);
    return reply;
  },
});

type Handler = (session: Session, args: Args) => Reply;

const namesOf =
  (kind: ChannelKind): Handler =>
  ({ server }, args) => {
    const glob = compileGlob(args[1]?.toString("latin1") ?? "*");
    return server.channels
      .names(kind)
      .filter((name) => glob.matches(name))
      .map(fromLatin1);
  };

const counts =
  (kind: ChannelKind): Handler =>
  ({ server }, [, ...names]) =>
    names.flatMap((name) => [name, server.channels.subscribers(kind, name)]);

const PUBSUB: Subcommands<Handler> = {
  CHANNELS: { arity: -2, flags: ["pubsub"], run: namesOf("channel") },
  NUMSUB: { arity: -2, flags: ["pubsub"], run: counts("channel") },
  NUMPAT: { arity: 2, flags: ["pubsub"], run: ({ server }) => server.channels.count("pattern") },
  SHARDCHANNELS: { arity: -2, flags: ["pubsub"], run: namesOf("shard") },
  SHARDNUMSUB: { arity: -2, flags: ["pubsub"], run: counts("shard") },
};

export const PUBSUB_COMMANDS: readonly SessionCommand[] = [
  subscribeCommand("subscribe", "channel", "Listens to channels."),
  subscribeCommand("psubscribe", "pattern", "Listens to the channels that match patterns."),
  subscribeCommand("ssubscribe", "shard", "Listens to shard channels."),
  unsubscribeCommand("unsubscribe", "channel", "Stops listening to channels."),
  unsubscribeCommand("punsubscribe", "pattern", "Stops listening to patterns."),
  unsubscribeCommand("sunsubscribe", "shard", "Stops listening to shard channels."),
  publishCommand("publish", "channel", "Sends a message to a channel."),
  publishCommand("spublish", "shard", "Sends a message to a shard channel."),
  { ...containerCommand("pubsub", "Tells about channels.", PUBSUB), flags: ["allow-script"] },
];
