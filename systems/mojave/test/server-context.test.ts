import { expect, it, vi } from "vitest";
import { serverContext } from "../src/server-context.ts";

it.each([
  ["info", 1],
  ["error", 0],
  ["ERROR", 0],
  ["WARN", 1],
  ["trace", 1],
])("with the log level %s, one warning produces %i log lines", (level, count) => {
  const write = vi.spyOn(process.stdout, "write").mockClear().mockReturnValue(true);
  serverContext({ "log.level": level } as never, ["a warning"]);
  const written = write.mock.calls.length;
  write.mockRestore();
  expect(written).toBe(count);
});
