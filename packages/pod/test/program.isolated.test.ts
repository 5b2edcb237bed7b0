import { afterEach, expect, it, vi } from "vitest";
import { runProgram } from "../src/program.ts";

const streams = [process.stdout, process.stderr];
const before = streams.map((stream) => stream.listeners("error"));
afterEach(() => {
  vi.restoreAllMocks();
  for (const [index, stream] of streams.entries())
    for (const listener of stream.listeners("error"))
      if (!before[index]!.includes(listener)) stream.off("error", listener as () => void);
});

it.each([
  ["ends a command", false, 1],
  ["does not end a server", true, 0],
])("EPIPE on stdout %s whose reader has closed the pipe", async (_, isServer, exits) => {
  const exit = vi.spyOn(process, "exit").mockImplementation(() => undefined as never);
  const run = async () => {
    process.stdout.emit("error", Object.assign(new Error("write EPIPE"), { code: "EPIPE" }));
    return undefined;
  };
  await runProgram({ name: "notes", exitCodes: {}, isServer, run });
  expect(exit).toHaveBeenCalledTimes(exits);
});
