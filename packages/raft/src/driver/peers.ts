/** Keeps connections to all members, and briefly to removed ones, so that they learn of their removal. */
import type { WireEndpoint, WirePeer } from "@coracle/wire";
import type { Member } from "../types.ts";

const DISCONNECT_DELAY_MS = 1000;

export class Peers {
  readonly #ownId: string;
  readonly #endpoint: Pick<WireEndpoint, "setPeers">;
  #current: readonly WirePeer[] = [];
  #disconnectTimer: NodeJS.Timeout | undefined;

  constructor(ownId: string, endpoint: Pick<WireEndpoint, "setPeers">) {
    this.#ownId = ownId;
    this.#endpoint = endpoint;
  }

  set(members: readonly Member[]): void {
    const wanted = members.filter((member) => member.id !== this.#ownId).map(peerOf);
    const leaving = this.#current.filter((peer) => !wanted.some(({ id }) => id === peer.id));
    this.#current = wanted;
    clearTimeout(this.#disconnectTimer);
    this.#endpoint.setPeers([...wanted, ...leaving]);
    if (leaving.length === 0) return;
    this.#disconnectTimer = setTimeout(() => this.#endpoint.setPeers(this.#current), DISCONNECT_DELAY_MS);
    this.#disconnectTimer.unref();
  }

  stop(): void {
    clearTimeout(this.#disconnectTimer);
  }
}

/** Parses `host:port`; an IPv6 host is in brackets. */
function peerOf({ id, address }: Member): WirePeer {
  const colon = address.lastIndexOf(":");
  const host = address.slice(0, colon).replace(/^\[(.*)\]$/, "$1");
  return { id, host, port: Number(address.slice(colon + 1)) };
}
