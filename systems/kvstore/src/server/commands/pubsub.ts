/** SUBSCRIBE, PUBLISH and related commands. */
import { MultipleReplies, PushMessage, type Reply, type ReplyError } from "../../reply.ts";
import { refuseUnlessPrimary } from "../access.ts";
import { activeShards } from "../backend.ts";
import { forward } from "../cluster/messages.ts";
import { type Args, at } from "../command.ts";
import { compileGlob } from "../glob.ts";
import { type ChannelKind, countOf, isSubscribed } from "../session/channels.ts";
import { type SessionCommand, sessionCommand } from "../session/command.ts";
import type { Session } from "../session/session.ts";
import { container, type Subcommands } from "./container.ts";

const total = (session: Session, kind: ChannelKind): number =>
  kind === "shard" ? session.subscriptions.shard.size : countOf(session);

/** In cluster mode, messages reach the replicas too. Some clients subscribe at any member. */
const refuseOnReplica = ({ server: { backend } }: Session): ReplyError | undefined =>
  activeShards(backend) ? undefined : refuseUnlessPrimary(backend);

const subscribe =
  (word: string, kind: ChannelKind) =>
  (session: Session, names: Args): Reply => {
    const refusal = refuseOnReplica(session);
    if (refusal) return refusal;
    const replies = names.map(
      (name) =>
        session.server.channels.subscribe(session, kind, name) ??
        new PushMessage([word, Buffer.from(name), total(session, kind)]),
    );
    return new MultipleReplies(replies);
  };

/** Without names, unsubscribes from all. */
const unsubscribe =
  (word: string, kind: ChannelKind) =>
  (session: Session, given: Args): Reply => {
    const all = [...session.subscriptions[kind]].map((id) => Buffer.from(id, "latin1"));
    const names = given.length > 0 ? given : all;
    if (names.length === 0) return new PushMessage([word, null, total(session, kind)]);
    return new MultipleReplies(
      names.map((name) => {
        session.server.channels.unsubscribe(session, kind, name);
        return new PushMessage([word, Buffer.from(name), total(session, kind)]);
      }),
    );
  };

const publish =
  (kind: "channel" | "shard") =>
  (session: Session, args: Args): Reply => {
    const { backend, channels } = session.server;
    const shards = activeShards(backend);
    if (shards) forward(shards, backend, kind, at(args, 0), at(args, 1));
    if (isSubscribed(session)) session.holdPushes();
    return refuseOnReplica(session) ?? channels.publish(kind, Buffer.from(at(args, 0)), Buffer.from(at(args, 1)));
  };

type Handler = (session: Session, args: Args) => Reply;

const namesOf =
  (kind: ChannelKind): Handler =>
  ({ server }, args) => {
    const glob = compileGlob(args[1]?.toString("latin1") ?? "*");
    return server.channels.names(kind).filter((name) => glob.matches(name.toString("latin1")));
  };

const counts =
  (kind: ChannelKind): Handler =>
  ({ server }, [, ...names]) =>
    names.flatMap((name) => [name, server.channels.subscribers(kind, name)]);

const PUBSUB: Subcommands<Handler> = {
  CHANNELS: { arity: -2, flags: ["pubsub"], run: namesOf("channel") },
  NUMSUB: { arity: -2, flags: ["pubsub"], run: counts("channel") },
  NUMPAT: { arity: 2, flags: ["pubsub"], run: ({ server }) => server.channels.names("pattern").length },
  SHARDCHANNELS: { arity: -2, flags: ["pubsub"], run: namesOf("shard") },
  SHARDNUMSUB: { arity: -2, flags: ["pubsub"], run: counts("shard") },
};

export const PUBSUB_COMMANDS: readonly SessionCommand[] = [
  sessionCommand({
    name: "subscribe",
    arity: -2,
    flags: ["pubsub", "allow-subscribed"],
    channelArgs: "all",
    summary: "Listens to channels.",
    run: subscribe("subscribe", "channel"),
  }),
  sessionCommand({
    name: "psubscribe",
    arity: -2,
    flags: ["pubsub", "allow-subscribed"],
    channelArgs: "patterns",
    summary: "Listens to all channels that match.",
    run: subscribe("psubscribe", "pattern"),
  }),
  sessionCommand({
    name: "ssubscribe",
    arity: -2,
    flags: ["pubsub", "allow-subscribed"],
    channelArgs: "all",
    channels: [1, -1, 1],
    summary: "Listens to shard channels.",
    run: subscribe("ssubscribe", "shard"),
  }),
  sessionCommand({
    name: "unsubscribe",
    arity: -1,
    flags: ["pubsub", "allow-subscribed"],
    summary: "Stops listening to channels.",
    run: unsubscribe("unsubscribe", "channel"),
  }),
  sessionCommand({
    name: "punsubscribe",
    arity: -1,
    flags: ["pubsub", "allow-subscribed"],
    summary: "Stops listening to patterns.",
    run: unsubscribe("punsubscribe", "pattern"),
  }),
  sessionCommand({
    name: "sunsubscribe",
    arity: -1,
    flags: ["pubsub", "allow-subscribed"],
    channels: [1, -1, 1],
    summary: "Stops listening to shard channels.",
    run: unsubscribe("sunsubscribe", "shard"),
  }),
  sessionCommand({
    name: "publish",
    arity: 3,
    flags: ["pubsub", "fast", "may-replicate", "allow-script", "deny-busy"],
    channelArgs: "first",
    summary: "Sends a message to a channel.",
    run: publish("channel"),
  }),
  sessionCommand({
    name: "spublish",
    arity: 3,
    flags: ["pubsub", "fast", "may-replicate", "allow-script", "deny-busy"],
    channelArgs: "first",
    channels: [1, 1, 1],
    summary: "Sends a message to a shard channel.",
    run: publish("shard"),
  }),
  sessionCommand({ name: "pubsub", arity: -2, summary: "Tells about channels.", ...container("pubsub", PUBSUB) }),
];
