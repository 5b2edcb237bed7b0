/** Former names of exports. They keep working. */
import type { CustomMethod, CustomMethods } from "./backend.ts";
import type { ChainPosition } from "./chain/chain.ts";
import type { ImportResult } from "./chain/import.ts";
import { type DevelopmentSetup, storedGenesis } from "./dev/stored-genesis.ts";
import type { MachineExtensions } from "./execute/machine.ts";
import type { PoolTransaction } from "./pool/entry.ts";
import type { AddResult } from "./pool/pool.ts";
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
/** @deprecated Use `CustomMethod`. */
export type OwnMethod = CustomMethod;
/** @deprecated Use `CustomMethods`. */
export type OwnMethods = CustomMethods;
/** @deprecated Use `ImportResult`. */
export type Imported = ImportResult;
/** @deprecated Use `DevelopmentSetup`. */
export type Beginning = DevelopmentSetup;
/** @deprecated Use `MachineExtensions`. */
export type OwnParts = MachineExtensions;
/** @deprecated Use `AddResult`. */
export type Added<T extends PoolTransaction> = AddResult<T>;
