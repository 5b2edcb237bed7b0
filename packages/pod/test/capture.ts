import { createLogger } from "../src/logging/logger.ts";
import type { LogLevel } from "../src/logging/types.ts";

/** A logger that keeps its lines for tests. */
export function captureLog(level: LogLevel = "debug") {
  const lines: Record<string, unknown>[] = [];
  const logger = createLogger({ level, pretty: false, write: (line) => void lines.push(JSON.parse(line)) });
  return { logger, lines, messages: () => lines.map((line) => line.msg) };
}
