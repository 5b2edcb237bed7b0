/**
 * Authenticates membership requests and responses between members. If they share a secret, each message has an HMAC in
 * a header.
 */
const MAC_HEADER = "x-whitewater-seal";

type Sender = "asker" | "answerer";

export interface MessageMacs {
  /** Undefined while there is no secret. */
  make(by: Sender, ...parts: string[]): string | undefined;
  /** Whether `parts` comes from a member. */
  isValid(mac: string | undefined, by: Sender, ...parts: string[]): boolean;
}

/** Without a secret, everyone is trusted. */
export const noMacs: MessageMacs = { make: () => undefined, isValid: () => true };

export const macHeader = (mac: string | undefined): Readonly<Record<string, string>> =>
  mac === undefined ? {} : { [MAC_HEADER]: mac };

/** The MAC of a request or a response. */
export const macIn = (
  headers: Readonly<Record<string, string | readonly string[] | undefined>>,
): string | undefined => {
  const mac = headers[MAC_HEADER];
  return typeof mac === "string" ? mac : undefined;
};
