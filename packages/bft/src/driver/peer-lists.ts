/**
 * Nodes tell their peers to whom they are connected. So the receiver of a broadcast knows whether its own peers got it
 * too, and in a full mesh nobody has to relay it. Only a peer's own list counts for that peer: a liar harms nobody else.
 */
import { WireError } from "@coracle/wire";

const ID_BYTES = 20;
/** A node with more peers leaves the others out of its list. Their broadcasts are then relayed to it. */
const MAX_LISTED = 256;
/** An unchanged list is sent again after this many ticks, because a connection that closes may lose it. */
export const REPEAT_TICKS = 50;

export class PeerLists {
  readonly #lists = new Map<string, ReadonlySet<string>>();
  #ticksUntilDue = 0;

  /** Call this once per tick. Returns this node's encoded list, if it is time to send it. */
  listToSend(connected: readonly string[]): Uint8Array | undefined {
    if (--this.#ticksUntilDue > 0) return undefined;
    this.#ticksUntilDue = REPEAT_TICKS;
    return Buffer.from(connected.slice(0, MAX_LISTED).join(""), "hex");
  }

  /** Throws WireError `protocol` if the list is malformed. */
  onList(peer: string, list: Buffer): void {
    const length = list.length / ID_BYTES;
    if (!Number.isInteger(length) || length > MAX_LISTED) throw new WireError("protocol", "a malformed list of peers");
    const ids = Array.from({ length }, (_, index) => list.toString("hex", index * ID_BYTES, (index + 1) * ID_BYTES));
    this.#lists.set(peer, new Set(ids));
  }

  /** Call this when a connection opens or closes. */
  onConnectionChange(peer: string): void {
    this.#lists.delete(peer);
    this.#ticksUntilDue = 0;
  }

  /** Whether all other peers have listed `sender`. False if one has sent no list, as earlier versions don't. */
  reachesAll(sender: string, connected: readonly string[]): boolean {
    return connected.every((peer) => peer === sender || this.#lists.get(peer)?.has(sender));
  }
}
