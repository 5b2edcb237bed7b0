import type { LogFields, Logger } from "./types.ts";

type Method = (fields: object, message: string) => void;

/** Adapts a logger to `@coracle/raft` and `@coracle/lease-log`, which pass the fields first and then the message. */
export const logSink = (logger: Logger): Record<"debug" | "info" | "warn" | "error", Method> => ({
  debug: (fields, message) => logger.debug(message, fields as LogFields),
  info: (fields, message) => logger.info(message, fields as LogFields),
  warn: (fields, message) => logger.warn(message, fields as LogFields),
  error: (fields, message) => logger.error(message, fields as LogFields),
});
