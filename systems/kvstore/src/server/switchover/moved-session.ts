/**
 * Which sessions can move to the new primary, which commands make them, and what they take along.
 *
 * A session travels over the members' own, authenticated connection. So it moves without its password or certificate.
 */
import { EMPTY, fromLatin1, latin1 } from "../../buffers.ts";
import { type Reply, ReplyError } from "../../reply.ts";
import { parseInline } from "../../resp/inline.ts";
import type { Request } from "../../resp/parser.ts";
import { type Args, fullNameOf, hasFlag } from "../command.ts";
import { type Call, mayBlock } from "../session/call.ts";
import type { ChannelKind } from "../session/channels.ts";
import { isPlainClient, MEMBER_COMMANDS } from "../session/redirects.ts";
import type { Session } from "../session/session.ts";

/** Any member answers these, about itself. So probes and dashboards never wait, and see each member's true role. */
const LOCAL_COMMANDS = new Set([
  ...MEMBER_COMMANDS,
  ...["auth", "hello", "select", "readonly", "readwrite", "reset", "quit", "ping", "echo", "time", "command"],
  ...["info", "role", "cluster", "slowlog", "latency", "monitor", "config|get"],
  ...["client|setname", "client|setinfo", "client|capa", "client|list"],
]);

const CHANNEL_KINDS: readonly ChannelKind[] = ["channel", "pattern", "shard"];
const NOT_CARRIED_OUT = /^(MOVED|CLUSTERDOWN|UNBLOCKED force) /;

/** A client that caches keys must be disconnected, since only that makes it drop its cache. */
export const canMove = (session: Session): boolean =>
  isPlainClient(session) &&
  !session.client.tracking &&
  !session.subscriptions.channel.has("__redis__:invalidate") &&
  !session.server.monitors.has(session);

/** Throws `protocol` for a line that can't be parsed. */
export function needsPrimary({ server, transaction, isAuthenticated }: Session, next: Request | Call): boolean {
  if (!isAuthenticated || "reply" in next) return false;
  const { name, args } = "line" in next ? wordsOf(next.line) : next;
  const command = server.findCommand(name);
  if (!command || transaction.isOpen) return transaction.isOpen;
  return !LOCAL_COMMANDS.has(command.name) && !LOCAL_COMMANDS.has(fullNameOf(command, args));
}

export function isBlocking({ server }: Session, next: Request | Call): boolean {
  if ("reply" in next) return false;
  const command = server.findCommand(("line" in next ? wordsOf(next.line) : next).name);
  return command !== undefined && hasFlag(command, "blocking");
}

function wordsOf(line: Buffer): { readonly name: string; readonly args: Args } {
  const [name = EMPTY, ...args] = parseInline(line)?.args ?? [];
  return { name: latin1(name), args };
}

/**
 * Whether the demotion has refused or unblocked all of these calls, so that they can run again. Scripts don't count,
 * since they can return any error after a write. Nor does EXEC, which has ended its transaction.
 */
export const wereInterrupted = (calls: readonly Call[], replies: readonly Reply[]): boolean =>
  calls.every((call) => call.kind === "read" || call.kind === "write" || mayBlock(call)) &&
  replies.every((reply) => reply instanceof ReplyError && NOT_CARRIED_OUT.test(reply.message));

export type SavedSession = ReturnType<typeof saveSession>;

/** The result is sent as JSON. */
export function saveSession(session: Session) {
  const { origin, isEncrypted, database, name, library, libraryVersion, respVersion, transaction } = session;
  const { user, isNoEvict, isNoTouch, isReadonly, blockedSince } = session.client;
  return {
    addresses: [session.address, session.localAddress] as const,
    origin,
    isEncrypted,
    settings: { database, name, library, libraryVersion, respVersion },
    client: { user, isNoEvict, isNoTouch, isReadonly },
    blockedMs: blockedSince === undefined ? undefined : performance.now() - blockedSince,
    subscriptions: CHANNEL_KINDS.flatMap((kind) => [...session.subscriptions[kind]].map((id) => [kind, id] as const)),
    isWatching: transaction.watchedCount > 0,
    isAborted: transaction.isAborted,
    queued: transaction.isOpen
      ? transaction.queued.map(({ command, args }) => [command.name, ...args.map((arg) => latin1(arg))])
      : undefined,
  };
}

/** Returns whether all of it was restored. The user's rights are checked at each command, as for any client. */
export function restoreSession(session: Session, saved: SavedSession): boolean {
  const { client, transaction, server } = session;
  Object.assign(session, saved.settings, { isAuthenticated: true });
  Object.assign(client, saved.client, { isRelayed: true });
  if (saved.blockedMs !== undefined) client.blockedSince = performance.now() - saved.blockedMs;
  if (saved.isWatching) transaction.watchLostKeys();
  if (saved.queued) transaction.open();
  if (saved.isAborted) transaction.abort();
  for (const [name = "", ...args] of saved.queued ?? []) {
    const command = server.findCommand(name);
    if (!command) return false;
    transaction.queue({ command, name, args: args.map(fromLatin1) });
  }
  return saved.subscriptions.every(([kind, id]) => !server.channels.subscribe(session, kind, fromLatin1(id)));
}
