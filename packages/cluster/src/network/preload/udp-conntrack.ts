/** Lets replies to permitted UDP datagrams pass a NetworkPolicy, like the connection tracking of a firewall. */
import type { Direction } from "../policy/decide.ts";
import type { PolicyGuard } from "./guard.ts";

/** How many peers each socket remembers. Beyond this, the least recently active is dropped. */
const MAX_PEERS = 1024;
const IDLE_TIMEOUT_MS = 120_000;

interface Peer {
  readonly address: string;
  readonly port: number;
}

export class UdpConntrack {
  readonly #guard: PolicyGuard;
  /** For each socket, its peers (`address:port`) and when the last datagram was sent to them or received from them. */
  #peersBySocket = new WeakMap<object, Map<string, number>>();

  constructor(guard: PolicyGuard) {
    this.#guard = guard;
    // When the policy changes, every peer must be checked again.
    guard.onChange(() => {
      this.#peersBySocket = new WeakMap();
    });
  }

  /** `port` is the destination port: the peer's for egress, the socket's own for ingress. */
  permits(socket: object, direction: Direction, peer: Peer, port: number): boolean {
    const key = `${peer.address}:${peer.port}`;
    const lastActiveMsByPeer = this.#peersBySocket.get(socket) ?? new Map<string, number>();
    const now = performance.now();
    const isAnswer = (lastActiveMsByPeer.get(key) ?? Number.NEGATIVE_INFINITY) > now - IDLE_TIMEOUT_MS;
    if (!isAnswer && !this.#guard.permits({ direction, peer: peer.address, port, protocol: "UDP" })) return false;
    lastActiveMsByPeer.delete(key);
    this.#peersBySocket.set(socket, lastActiveMsByPeer.set(key, now));
    const [oldest] = lastActiveMsByPeer.keys();
    if (lastActiveMsByPeer.size > MAX_PEERS && oldest !== undefined) lastActiveMsByPeer.delete(oldest);
    return true;
  }
}
