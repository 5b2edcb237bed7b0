/** The handshake (version, verack and what is agreed between them), and ping and pong. */
import { clockWarning } from "../clock-check.ts";
import { COMPACT_VERSION } from "../compact/compact-block.ts";
import type { Handler, NetState } from "../net-state.ts";
import { OLDEST_VERSION, PROTOCOL_VERSION } from "../options.ts";
import type { Peer } from "../peer.ts";
import { type NonceBody, type PongBody, SERVICES, type VersionBody } from "../wire/types.ts";
import { queueTransaction, takesTransactionsFrom } from "./inventory.ts";

const SERVES_BLOCKS = SERVICES.network | SERVICES.networkLimited;

/** How many transactions are announced to a new peer. They are those with the best fee rates. */
const MAX_ANNOUNCED = 5000;

export function sendVersion(net: NetState, peer: Peer): void {
  const { transport } = peer;
  peer.send({
    command: "version",
    version: PROTOCOL_VERSION,
    services: net.services,
    time: Math.floor(net.clock.wall() / 1000),
    receiver: { host: transport.host, port: transport.port, services: 0n },
    sender: {
      host: net.externalHost ?? "0.0.0.0",
      // A port without an address is of no use, but would tell nodes on the same machine apart.
      port: net.externalHost === undefined ? 0 : net.listenPort,
      services: net.services,
    },
    nonce: net.nonce,
    userAgent: net.userAgent,
    height: net.chain.tip.height,
    relay: takesTransactionsFrom(net, peer),
  });
}

export const onVersion: Handler<VersionBody> = (net, peer, version) => {
  if (peer.version !== undefined) return net.logger.debug("second version", { id: peer.id });
  if (version.nonce === net.nonce) return net.disconnect(peer, "it is this node");
  if (isDuplicate(net, peer, version)) return net.disconnect(peer, "there is a connection with it under another name");
  if (version.version < OLDEST_VERSION)
    return net.disconnect(peer, `using obsolete version ${version.version}; disconnecting`);
  if (!peer.isInbound && (version.services & SERVES_BLOCKS) === 0n) return net.disconnect(peer, "it has no blocks");
  if (peer.kind === "feeler") {
    if (peer.target) net.knownPeers.succeeded(peer.target.host, peer.target.port, net.clock.now(), version.services);
    return net.disconnect(peer, "feeler connection completed");
  }
  peer.version = version;
  peer.timeOffsetSeconds = version.time - Math.floor(net.clock.wall() / 1000);
  if (peer.isInbound) sendVersion(net, peer);
  if (version.version >= PROTOCOL_VERSION) {
    peer.send({ command: "wtxidrelay" });
    peer.send({ command: "sendaddrv2" });
  }
  peer.send({ command: "verack" });
};

/** How long not to dial a node that is already connected. */
const RECHECK_MS = 30_000;

/**
 * Whether a connection that this node dialled leads to a node that is connected already. A Service's name and a pod's
 * own name may lead to the same node; its nonce is the same on all its connections.
 */
function isDuplicate(net: NetState, peer: Peer, { nonce }: VersionBody): boolean {
  const { id, target } = peer;
  if (target === undefined) return false;
  const isKnown =
    [...net.peers.values()].some((other) => other.id !== id && !other.isInbound && other.version?.nonce === nonce) ||
    isSimultaneous(net, peer, nonce);
  if (isKnown) net.knownPeers.postpone(target.host, target.port, net.clock.now() + RECHECK_MS);
  return isKnown;
}

/**
 * Whether the peer dialled this node too, and this node must end the connection that it dialled itself. Of the two
 * nodes, only the one with the higher nonce does so; otherwise both connections could end.
 *
 * The addresses must match, since anybody can learn a node's nonce and could push it out by using it. Connections of
 * `addnode` stay.
 */
const isSimultaneous = (net: NetState, { isInbound, isManual, host }: Peer, nonce: bigint): boolean =>
  !isInbound &&
  !isManual &&
  net.nonce > nonce &&
  [...net.peers.values()].some(
    (other) => other.isInbound && other.isReady && other.version?.nonce === nonce && other.host === host,
  );

/** Two nodes may dial each other at the same moment. Call this after each handshake with the peer's nonce. */
function closeSimultaneous(net: NetState, nonce: bigint): void {
  for (const peer of net.peers.values())
    if (peer.isReady && peer.version?.nonce === nonce && isSimultaneous(net, peer, nonce))
      net.disconnect(peer, "it dialled this node at the same moment");
}

export const onVerack: Handler<object> = (net, peer) => {
  if (peer.version === undefined || peer.hasVerack) return;
  peer.hasVerack = true;
  const { target, version } = peer;
  if (target !== undefined) net.knownPeers.succeeded(target.host, target.port, net.clock.now(), version.services);
  net.logger.info("peer connected", {
    peer: peer.address,
    inbound: peer.isInbound,
    agent: version.userAgent,
    height: version.height,
    protocol: peer.channel.protocol,
  });
  const warning = clockWarning(net.peers.values(), net.chain.network);
  if (warning) net.logger.warn(warning);
  peer.send({ command: "sendheaders" });
  peer.send({ command: "sendcmpct", announce: false, version: COMPACT_VERSION });
  sendFeeFilter(net, peer);
  if (!peer.isInbound && peer.kind !== "blocks") peer.send({ command: "getaddr" });
  rememberListener(net, peer);
  sendPing(net, peer);
  announceMempool(net, peer);
  // Light clients have no headers to send, and some never answer.
  if ((version.services & SERVES_BLOCKS) !== 0n) net.headerSync.add(peer.id);
  closeSimultaneous(net, version.nonce);
  net.schedule();
};

/** A full mempool's minimum changes all the time, so peers are not told of every change. */
const FEE_FILTER_INTERVAL_MS = 300_000;

/** Tells the peer the mempool's minimum fee rate (BIP 133), unless it knows that or was told recently. */
export function sendFeeFilter(net: NetState, peer: Peer): void {
  // A peer that may force this node to relay is not told which fees it wants.
  if (!peer.isReady || !takesTransactionsFrom(net, peer) || peer.permissions.has("forcerelay")) return;
  const [sent, nowMs] = [peer.sentFeeFilter, net.clock.now()];
  if (sent && nowMs - sent.atMs < FEE_FILTER_INTERVAL_MS) return;
  const feeRate = BigInt(Math.ceil(net.mempool.info().minFeeRate));
  if (feeRate === sent?.feeRate) return;
  peer.sentFeeFilter = { feeRate, atMs: nowMs };
  peer.send({ command: "feefilter", feeRate });
}

/**
 * Announces the pool to a new peer, which may come from the other side of a partition. Each transaction is announced to
 * a peer only once, so the peer would otherwise never hear of the existing ones.
 */
export function announceMempool(net: NetState, peer: Peer): void {
  if (peer.isMempoolAnnounced || !peer.isReady || net.clock.now() - peer.connectedMs < net.mempoolAnnounceDelayMs)
    return;
  peer.isMempoolAnnounced = true;
  let count = 0;
  for (const entry of net.mempool.byAncestorRate()) {
    if (++count > MAX_ANNOUNCED) return;
    queueTransaction(peer, entry);
  }
}

/** Remembers where an inbound peer listens, if the address that it claims is the one it comes from. */
function rememberListener(net: NetState, { isInbound, transport, version }: Peer): void {
  if (!isInbound || version === undefined) return;
  const { host, port } = version.sender;
  if (host !== transport.host || port === 0) return;
  net.knownPeers.add(host, port, "gossip");
  net.knownPeers.succeeded(host, port, net.clock.now(), version.services);
}

export function sendPing(net: NetState, peer: Peer): void {
  const nonce = BigInt(Math.floor(Math.random() * Number.MAX_SAFE_INTEGER));
  peer.lastPingMs = net.clock.now();
  peer.ping = { nonce, sinceMs: peer.lastPingMs };
  peer.send({ command: "ping", nonce });
}

/** The pong waits until the peer's earlier blocks are checked: clients use a ping as a barrier. */
export const onPing: Handler<NonceBody> = async (_net, peer, { nonce }) => {
  await peer.lastBlockCheck;
  peer.send({ command: "pong", nonce });
};

/** What is wrong with a pong, in Bitcoin Core's words. */
function pongProblem({ ping }: Peer, nonce: bigint | undefined): string | undefined {
  if (nonce === undefined) return "Short payload";
  if (ping === undefined) return "Unsolicited pong without ping";
  if (nonce === ping.nonce) return undefined;
  return nonce === 0n ? "Nonce zero" : "Nonce mismatch";
}

/** As in Bitcoin Core, a pong without a nonce also completes the outstanding ping. */
const ENDS_WAITING: ReadonlySet<string> = new Set(["Short payload", "Nonce zero"]);

export const onPong: Handler<PongBody> = (net, peer, { nonce }) => {
  const problem = pongProblem(peer, nonce);
  if (problem !== undefined) {
    const [expected, received] = [peer.ping?.nonce ?? 0n, nonce ?? 0n].map((each) => each.toString(16));
    const bytes = nonce === undefined ? 0 : 8;
    net.logger.debug("odd pong", { id: peer.id, problem, expected, received, bytes });
    if (ENDS_WAITING.has(problem)) peer.ping = undefined;
    return;
  }
  if (peer.ping === undefined) return;
  peer.pingMs = net.clock.now() - peer.ping.sinceMs;
  peer.minPingMs = Math.min(peer.minPingMs ?? Number.POSITIVE_INFINITY, peer.pingMs);
  peer.ping = undefined;
};

/** Handles a message with an option, which must come before `verack`. As in Bitcoin Core, a later one is refused. */
export const beforeVerack =
  (name: string, note: (peer: Peer) => void): Handler<object> =>
  (net, peer) => {
    if (peer.hasVerack) net.disconnect(peer, `it sent ${name} after verack`);
    else note(peer);
  };
