/** Former names of exports. They keep working. */
import { ChainHistory } from "./history.ts";
import type { PeerAddress } from "./peer.ts";

/** @deprecated Use `ChainHistory`. */
export const Chronicle = ChainHistory;
/** @deprecated Use `ChainHistory`. */
export type Chronicle = ChainHistory;
/** @deprecated Use `PeerAddress`. */
export type PeerPlace = PeerAddress;
