/** The options of `TxStore`, a wallet's in-memory store of transactions and coins. */
import type { RewardIndex } from "../../chain/reward-types.ts";
import type { OwnedScript } from "../keys/key-pool.ts";
import type { TxNote } from "./wallet-tx.ts";

export interface TxStoreOptions {
  readonly ownerOf: (script: Buffer) => OwnedScript | undefined;
  /** Called for every key that receives a payment. May add scripts. */
  readonly onPaid?: (owner: OwnedScript) => void;
  /** The note with which a transaction begins, by the `hashKey` of its id. */
  readonly noteOf?: (key: string) => TxNote | undefined;
  readonly rewards?: RewardIndex | undefined;
  /** In milliseconds. */
  readonly now: () => number;
  /**
   * The maximum number of incoming payments to keep after they left the mempool unconfirmed. Only the newest are kept:
   * anyone can create them at no cost, by replacing one with another.
   */
  readonly maxDropped?: number;
}

export const MAX_DROPPED = 1_000;
