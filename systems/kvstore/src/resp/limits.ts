/** Limits on the size of one request. */
export interface RequestLimits {
  /** The longest argument. */
  readonly maxBulkBytes: number;
  /** The maximum number of arguments. */
  readonly maxArguments: number;
  /** The longest inline line or header. */
  readonly maxInlineBytes: number;
  /** The maximum size of all arguments together. */
  readonly maxRequestBytes: number;
  /** The adjective in the error for an excessive length. Default: `invalid`. */
  readonly refusedAs?: string;
}

export const DEFAULT_REQUEST_LIMITS: RequestLimits = {
  maxBulkBytes: 15 * 1024 * 1024,
  /** @limit kvstore: arguments of one command | the client gets `Protocol error`, and is disconnected */
  maxArguments: 1024 * 1024,
  /** @limit kvstore: an inline command, as typed into telnet | the client gets `Protocol error`, and is disconnected */
  maxInlineBytes: 64 * 1024,
  maxRequestBytes: 32 * 1024 * 1024,
};

/**
 * Limits before log-in, which are enough for HELLO with all of its options. Values and error text are those of Redis
 * (networking.c).
 */
export const UNAUTHENTICATED_LIMITS: RequestLimits = {
  maxBulkBytes: 16_384,
  maxArguments: 10,
  maxInlineBytes: 16_384,
  maxRequestBytes: 32_768,
  refusedAs: "unauthenticated",
};

/** The memory that an argument takes in addition to its bytes. */
export const ARGUMENT_BYTES = 120;
