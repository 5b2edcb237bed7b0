/** The interface that a bridge implements to be simulated: its own code between models of its two chains. */
import type { Random } from "@coracle/sim";
import type { ChainsSnapshot } from "../audit.ts";
import type { BridgeHealth } from "../health.ts";
import type { Direction, Transfer } from "../transfer.ts";

type Awaitable<Value> = Value | Promise<Value>;

/** Begins a fault. If the fault lasts, returns the function that ends it. */
export type BridgeFault = (random: Random) => Awaitable<(() => Awaitable<void>) | undefined>;

/**
 * A completed transfer whose source transaction was erased, as by a reorg. No bridge can prevent that, but each must
 * report it.
 */
export interface Loss {
  readonly direction: Direction;
  readonly id: string;
  readonly amount: bigint;
}

/** A bridge between models of its two chains. It draws all randomness from the generators that it is given. */
export interface BridgeWorld {
  /**
   * By name. Every bridge has to face an outer chain that is `away`, `slow`, `lagging`, `capped`, `forked`, `expensive`
   * or the `wrong` one, a `restart`, a `restore`, and a change of `members`.
   */
  readonly faults: Readonly<Record<string, BridgeFault>>;
  /** A user tries a deposit, of any size and not always a good one. */
  deposit(random: Random): Awaitable<void>;
  /** The same for a withdrawal. */
  withdraw(random: Random): Awaitable<void>;
  /** Lets some time pass: the chains may make blocks, and the bridge works. */
  step(random: Random): Awaitable<void>;
  /** The truth, from the models of the chains and never from the bridge. */
  snapshot(): ChainsSnapshot;
  /** Also from the models. Default: none. */
  losses?(): readonly Loss[];
  /** Whether no bridge could end this transfer, such as a deposit that names no recipient. Default: false. */
  isHopeless?(direction: Direction, id: string): boolean;
  /** What the bridge tells a user. Undefined if it does not know the transfer. */
  transfer(direction: Direction, id: string): Awaitable<Transfer | undefined>;
  /** What the bridge tells its operator. */
  health(): Awaitable<BridgeHealth>;
}
