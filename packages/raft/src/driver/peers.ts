/** Keeps connections to all members, and briefly to removed ones, so that they learn of their removal. */
import type { WireEndpoint, WirePeer } from "@coracle/wire";
import type { Member } from "../types.ts";

const DISCONNECT_DELAY_MS = 1000;

export class Peers {
  readonly #ownId: string;
  readonly #endpoint: Pick<WireEndpoint, "setPeers">;
  #current: readonly WirePeer[] = [];
  readonly #leaving = new Map<string, { readonly peer: WirePeer; readonly timer: NodeJS.Timeout }>();

  constructor(ownId: string, endpoint: Pick<WireEndpoint, "setPeers">) {
    this.#ownId = ownId;
    this.#endpoint = endpoint;
  }

  set(members: readonly Member[]): void {
    const wanted = members.filter((member) => member.id !== this.#ownId).map(peerOf);
    for (const peer of this.#current) if (!wanted.some(({ id }) => id === peer.id)) this.#disconnectLater(peer);
    for (const { id } of wanted) {
      clearTimeout(this.#leaving.get(id)?.timer);
      this.#leaving.delete(id);
    }
    this.#current = wanted;
    this.#updateEndpoint();
  }

  stop(): void {
    for (const { timer } of this.#leaving.values()) clearTimeout(timer);
  }

  #disconnectLater(peer: WirePeer): void {
    const timer = setTimeout(() => {
      this.#leaving.delete(peer.id);
      this.#updateEndpoint();
    }, DISCONNECT_DELAY_MS).unref();
    this.#leaving.set(peer.id, { peer, timer });
  }

  #updateEndpoint(): void {
    this.#endpoint.setPeers([...this.#current, ...Array.from(this.#leaving.values(), ({ peer }) => peer)]);
  }
}

/** Parses `host:port`; an IPv6 host is in brackets. */
function peerOf({ id, address }: Member): WirePeer {
  const colon = address.lastIndexOf(":");
  const host = address.slice(0, colon).replace(/^\[(.*)\]$/, "$1");
  return { id, host, port: Number(address.slice(colon + 1)) };
}
