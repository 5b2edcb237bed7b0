/** The credentials that come with a request (token, client certificate, address), independent of its protocol. */
export interface Caller {
  /** The token from `Authenticate`; undefined if none was sent. */
  readonly token: string | undefined;
  /** Common name of the client's certificate, if clients must have one. */
  readonly commonName: string | undefined;
  /** The caller's address. Attempts to guess passwords are slowed down per address. */
  readonly address: string;
  /** It has neither a trusted address nor a verified certificate, and so is refused while authentication is off. */
  readonly isUntrusted?: boolean;
}

/** What is known about a connection before any call. */
export type ClientConnection = Omit<Caller, "token">;

/** Reads the token as etcd's clients send it: in `token`, or in `authorization` with or without `Bearer`. */
export function tokenIn(header: (name: string) => string | undefined): string | undefined {
  return (header("token") ?? header("authorization"))?.replace(/^Bearer /, "");
}
