/**
 * Authenticates membership requests and responses between members. If they share a secret, each message has an HMAC (a
 * "seal") in a header.
 */
const SEAL_HEADER = "x-whitewater-seal";

type By = "asker" | "answerer";

export interface Seals {
  /** Undefined while there is no secret. */
  make(by: By, ...parts: string[]): string | undefined;
  /** Whether `parts` comes from a member. */
  isGood(seal: string | undefined, by: By, ...parts: string[]): boolean;
}

/** Without a secret, everyone is trusted. */
export const noSeals: Seals = { make: () => undefined, isGood: () => true };

export const sealHeader = (seal: string | undefined): Readonly<Record<string, string>> =>
  seal === undefined ? {} : { [SEAL_HEADER]: seal };

/** The seal of a request or a response. */
export const sealIn = (
  headers: Readonly<Record<string, string | readonly string[] | undefined>>,
): string | undefined => {
  const seal = headers[SEAL_HEADER];
  return typeof seal === "string" ? seal : undefined;
};
