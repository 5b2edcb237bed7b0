/** Commands about the server, for clients that connect and for operators. */

import { type LogStatus, successors } from "@coracle/lease-log";
import { messageOf, systemCode } from "../../errors.ts";
import { OK, type Reply, ReplyError, SimpleString, SYNTAX_ERROR, VerbatimString } from "../../reply.ts";
import { usedBytesOf } from "../../store/lmdb/pages.ts";
import { checkIntact } from "../access.ts";
import { writesBlocked } from "../backend.ts";
import { type Args, keyword } from "../command.ts";
import { splitAddress } from "../info/replication.ts";
import { infoText, lastSaveSeconds } from "../info.ts";
import { restoreRoomOf } from "../restore-room.ts";
import { type SessionCommand, sessionCommand } from "../session/command.ts";
import { LOADING } from "../session/read-access.ts";
import { onRoleAsked } from "../session/redirects.ts";
import type { Session } from "../session/session.ts";
import { containerCommand } from "./container.ts";
import { WAIT_COMMANDS } from "./wait.ts";

function info(session: Session, args: Args): Reply {
  const sections = args.map((arg) => arg.toString().toLowerCase());
  if (sections.includes("replication")) onRoleAsked(session);
  return new VerbatimString(infoText(session, sections));
}

/** In Redis' format: `["master", offset, replicas]` or `["slave", host, port, state, offset]`. */
function role(session: Session): Reply {
  onRoleAsked(session);
  const clientAddress = (id: string) => session.addressOf(id);
  const status = session.server.backend.log.status();
  if (status.role === "primary") return ["master", status.last.index, describeReplicas(status, clientAddress)];
  const { host, port } = splitAddress((status.primary && clientAddress(status.primary)) ?? "");
  return ["slave", host, port, Number.isFinite(status.staleMs) ? "connected" : "connect", status.applied.index];
}

const describeReplicas = (status: LogStatus, addressOf: (id: string) => string | undefined): Reply =>
  status.replicas.map(({ id, durableIndex }) => {
    const { host, port } = splitAddress(addressOf(id) ?? id);
    return [host, String(port), String(durableIndex)];
  });

/** Answers OK and the log position, then streams the snapshot as bulk strings. An empty one marks the end. */
export async function sendSnapshot(session: Session, kind: "backup" | "snapshot" | "baseBackup"): Promise<Reply> {
  const { store } = session.server.backend;
  const damaged = checkIntact(session.server.backend);
  if (damaged) return damaged;
  const copy = await store[kind]?.(`a backup for ${session.address}`).catch((error: unknown) => {
    if (store.isRestoring) return LOADING;
    if (systemCode(error) === "busy") return new ReplyError(messageOf(error));
    throw error;
  });
  if (!copy) return new ReplyError("ERR this store makes no page copies");
  if (copy instanceof ReplyError) return copy;
  const { at: position, chunks } = copy;
  // Of several in a transaction, only the last is streamed. The others must release their pages of the data file.
  void session.replyStream?.()[Symbol.asyncIterator]().return?.();
  session.replyStream = () => chunks;
  return new SimpleString(`SNAPSHOT ${position.epoch} ${position.index}`);
}

/** FAILOVER [TO id] [FORCE] [TIMEOUT ms]: makes a replica that has caught up the primary. The last two are ignored. */
async function failover({ server }: Session, args: Args): Promise<Reply> {
  if (args.length === 1 && keyword(args[0]) === "ABORT") return new ReplyError("ERR No failover in progress.");
  let to = successors(server.backend.log.status())[0]?.id;
  for (let at = 0; at < args.length; at++) {
    const option = keyword(args[at]);
    if (option === "FORCE") continue;
    const value = args[++at]?.toString();
    if (option === "TO" && value !== undefined) to = value;
    else if (option !== "TIMEOUT" || !/^\d+$/.test(value ?? "")) return SYNTAX_ERROR;
  }
  if (to === undefined) return new ReplyError("ERR there is no in-sync replica to hand over to");
  try {
    await server.backend.log.switchover(to);
    return OK;
  } catch (error) {
    return new ReplyError(`ERR no failover: ${messageOf(error)}`);
  }
}

/** Where this client reaches them. Beside the embedded cluster, that is not by their names. */
function replicaAddresses(session: Session) {
  const { backend } = session.server;
  return backend.log.status().replicas.flatMap(({ id }) => {
    const isOnHost = !session.origin.isExternal && session.address.startsWith("127.0.0.1:");
    const address = session.addressOf(id);
    return address ? { id, ...((isOnHost && backend.loopbackAddress?.(id)) || splitAddress(address)) } : [];
  });
}

function statusJson(session: Session): Reply {
  const { server } = session;
  return JSON.stringify({
    ...server.backend.log.status(),
    blocked: writesBlocked(server.backend),
    isImporting: server.backend.store.isImporting || undefined,
    keys: server.backend.store.count().size,
    usedBytes: usedBytesOf(server.backend.store.use) + server.backend.store.use.pendingBytes,
    room: restoreRoomOf(server.backend),
    uploadMark: server.backend.store.staged?.mark,
    replicaAddresses: replicaAddresses(session),
    pid: process.pid,
  });
}

/** The error for MONITOR in a transaction, where each command has one reply. */
const MONITOR_NOT_ALLOWED = new ReplyError("ERR MONITOR isn't allowed for DENY BLOCKING client");

function time({ server }: Session): Reply {
  const now = server.backend.store.clockMs();
  return [String(Math.floor(now / 1000)), String((now % 1000) * 1000)];
}

export const SERVER_COMMANDS: readonly SessionCommand[] = [
  sessionCommand({
    name: "info",
    arity: -1,
    flags: ["@dangerous", "allow-script"],
    summary: "Tells about the server, in sections.",
    run: info,
  }),
  sessionCommand({
    name: "lastsave",
    arity: 1,
    flags: ["@admin", "@dangerous", "fast"],
    summary: "Returns the time of the last write, which is already on disk, or of the start if that is later.",
    run: ({ server }) => lastSaveSeconds(server),
  }),
  sessionCommand({
    name: "role",
    arity: 1,
    flags: ["@admin", "@dangerous", "fast"],
    summary: "Returns the replication role, and the primary or the replicas.",
    run: role,
  }),
  ...WAIT_COMMANDS,
  sessionCommand({
    name: "failover",
    arity: -1,
    flags: ["admin"],
    summary: "Makes a replica the primary.",
    isAsync: true,
    run: failover,
  }),
  sessionCommand({
    name: "monitor",
    arity: 1,
    flags: ["admin", "no-script"],
    summary: "Shows every command that this member runs.",
    run: (session) => {
      session.server.monitors.add(session);
      return OK;
    },
    plan: () => ({ reply: MONITOR_NOT_ALLOWED, operations: [] }),
  }),
  sessionCommand({
    name: "time",
    arity: 1,
    flags: ["fast", "allow-script"],
    summary: "Tells the server's time.",
    run: time,
  }),
  sessionCommand({
    name: "snapshot",
    arity: 1,
    flags: ["readonly", "admin", "all-keys"],
    summary: "Streams a consistent copy of all data, for backups.",
    isAsync: true,
    run: (session) => sendSnapshot(session, "backup"),
  }),
  sessionCommand({
    name: "status",
    arity: 1,
    flags: ["admin"],
    summary: "Tells the replication status as JSON.",
    run: statusJson,
  }),
];

/** The answer of a Redis without modules. Clients ask to find out what a server has. */
export const MODULE_COMMAND = containerCommand("module", "Lists modules; there are none.", {
  LIST: { arity: 2, flags: ["admin"], run: () => [] },
});
