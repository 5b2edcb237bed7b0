/** The line that describes a client in CLIENT LIST, CLIENT INFO and ACL LOG. */
import { isSubscribed } from "./channels.ts";
import type { Session } from "./session.ts";

/** The flags of a client in Redis' letters; `N` for none. */
function flagsOf(session: Session): string {
  const { tracking, isNoEvict, isNoTouch } = session.client;
  const flags = [
    isSubscribed(session) && "P",
    session.transaction.isOpen && "x",
    session.server.waiters.isWaiting(session) && "b",
    session.server.monitors.has(session) && "O",
    tracking && "t",
    tracking?.isBroken && "R",
    tracking?.prefixes && "B",
    session.client.isReadonly && "r",
    isNoEvict && "e",
    isNoTouch && "T",
  ];
  return flags.filter(Boolean).join("") || "N";
}

/** Some clients (redis-py) require every field that Redis returns, so those that don't apply here are 0. */
export function clientLine(session: Session): string {
  const age = (since: number): number => Math.floor((Date.now() - since) / 1000);
  const { isOpen, queued } = session.transaction;
  const { pendingBytes = 0, unsentBytes = 0 } = session.server.connectionOf(session) ?? {};
  const { tracking, user } = session.client;
  const fields = {
    id: session.id,
    addr: session.address,
    laddr: session.localAddress,
    fd: 0,
    name: session.name,
    age: age(session.connectedAt),
    idle: age(session.lastActiveAt),
    flags: flagsOf(session),
    db: session.database,
    sub: session.subscriptions.channel.size,
    psub: session.subscriptions.pattern.size,
    ssub: session.subscriptions.shard.size,
    multi: isOpen ? queued.length : -1,
    watch: session.transaction.watchedCount,
    qbuf: pendingBytes,
    "qbuf-free": 0,
    "argv-mem": 0,
    "multi-mem": session.transaction.sizeBytes,
    rbs: 0,
    rbp: 0,
    obl: 0,
    oll: 0,
    omem: unsentBytes,
    "tot-mem": pendingBytes + unsentBytes,
    events: "r",
    cmd: session.lastCommand,
    user,
    redir: tracking ? (tracking.target?.id ?? 0) : -1,
    resp: session.respVersion,
    "lib-name": session.library,
    "lib-ver": session.libraryVersion,
    ...(session.server.hasTls() && { tls: session.isEncrypted ? 1 : 0 }),
  };
  return `${Object.entries(fields)
    .map(([key, value]) => `${key}=${value}`)
    .join(" ")}\n`;
}
