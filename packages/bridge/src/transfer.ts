/** A transfer over a bridge: its states, and its form in JSON. */

/** A deposit goes from the outer chain (L1) to the inner one (L2), which mints coins for it. A withdrawal goes back. */
export type Direction = "deposit" | "withdrawal";

export type TransferState =
  /** It is on the chain where it began, and not final there yet. */
  | "confirming"
  /** It is final on its source chain, and waits for the bridge. */
  | "waiting"
  /** The payout of a withdrawal was sent to the outer chain, and is not final there yet. */
  | "sent"
  /** It will not end unless somebody acts. It holds up no other transfer. */
  | "stuck"
  /** The coins of a deposit have arrived. */
  | "credited"
  /** The payout of a withdrawal is final. */
  | "paid"
  /** It could not be completed, and the sender has the coins again. */
  | "returned"
  /** It had ended, and then the chain where it began dropped it. The bridge lacks its amount. */
  | "undone";

/** A transfer, as calls and commands show it. It is plain JSON. */
export interface Transfer {
  /** Unique among the transfers of its direction. */
  readonly id: string;
  readonly direction: Direction;
  readonly state: TransferState;
  /** In 1e-18 BTC, as a decimal number. */
  readonly amount: string;
  /** The recipient's address. */
  readonly to: string;
  /** What must happen next, as words that follow "waits for". Every transfer that has not ended has this. */
  readonly waitsFor?: string;
  /** Why it was returned. */
  readonly reason?: string;
  /** When it began, in ISO 8601, if that is known. */
  readonly since?: string;
  /** The hashes of its transactions, by the names of their chains. */
  readonly transactions?: Readonly<Record<string, string>>;
}

const ENDS: ReadonlySet<TransferState> = new Set(["credited", "paid", "returned", "undone"]);

export const hasEnded = ({ state }: Pick<Transfer, "state">): boolean => ENDS.has(state);
