/** All clients' requests are read into one buffer. Nobody may see another client's data. */
import { Socket } from "node:net";
import { expect, it } from "vitest";
import { onSharedBuffer } from "../src/server/shared-buffer.ts";
import { resp, talk } from "./support/raw.ts";
import { startSolo } from "./support/solo-server.ts";

it("concurrent clients' requests do not mix in the shared read buffer", async () => {
  await using solo = await startSolo();
  const answers = await Promise.all(
    Array.from({ length: 12 }, async (_, i) => {
      const value = String.fromCharCode(97 + i).repeat(200_000 + i);
      const commands = [["set", `key${i}`, value], ["get", `key${i}`], ["quit"]];
      return (
        (await talk(solo.server.port, Buffer.concat(commands.map((words) => resp(...words))))) ===
        `+OK\r\n$${value.length}\r\n${value}\r\n+OK\r\n`
      );
    }),
  );
  expect(answers).toEqual(answers.map(() => true));
});

it("onSharedBuffer falls back to the original socket if it has no native handle", () => {
  const socket = new Socket();
  expect(onSharedBuffer(socket)).toBe(socket);
  expect(socket.isPaused()).toBe(false);
});
