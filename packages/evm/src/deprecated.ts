/** Former names of exports. They keep working. */
import type { ChainPosition } from "./chain/chain.ts";
import { storedGenesis } from "./dev/kept.ts";
import { withLagEvents } from "./rpc/events/lag.ts";
import { serveOnThisThread } from "./rpc/serve.ts";

/** @deprecated Use `ChainPosition`. */
export type Place = ChainPosition;
/** @deprecated Use `storedGenesis`. */
export const keptBeginning = storedGenesis;
/** @deprecated Use `withLagEvents`. */
export const tellingLag = withLagEvents;
/** @deprecated Use `serveOnThisThread`. */
export const serveHere = serveOnThisThread;
