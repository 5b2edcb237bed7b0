/**
 * The withdrawals that the contract can never pay, and that the operator has paid by hand: `bridge.settled-withdrawals`
 * of app.toml. An entry names the recipient too, so that a mistyped number ends nobody else's withdrawal.
 */
import { MezoError } from "../errors.ts";

/** `recipient` is in lower-case hex. */
export const settledName = (sequence: bigint | string, recipient: string): string => `${sequence}:${recipient}`;

/** Throws MezoError `config`. */
export function settledOf(entries: readonly string[]): ReadonlySet<string> {
  const wrong = entries.find((entry) => !/^[1-9]\d{0,37}:0x[0-9a-f]{40}$/i.test(entry));
  if (wrong === undefined) return new Set(entries.map((entry) => entry.toLowerCase()));
  throw new MezoError(
    "config",
    `bridge.settled-withdrawals has ${JSON.stringify(wrong)}. An entry is a withdrawal's number and recipient, such as "17:0x...".`,
  );
}
