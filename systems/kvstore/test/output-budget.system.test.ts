/** Clients that don't read take bounded memory, and hold up no small request. */
import { connect } from "node:net";
import { expect, it } from "vitest";
import { send } from "./support/conversation.ts";
import { resp } from "./support/raw.ts";
import { startSolo } from "./support/solo-server.ts";

const VALUE = "x".repeat(10_000_000);

it("a large read waits while another client has unread replies, and is answered once that one leaves", async () => {
  await using solo = await startSolo({ workLimits: { maxBytes: 8_000_000, maxSteps: 1_000_000 } });
  const { port, stats } = solo.server;
  await send(port, ["set", "large", VALUE], ["set", "small", "v"]);
  const stalled = connect(port, "127.0.0.1").on("error", () => {});
  stalled.write(Buffer.concat(Array(10).fill(resp("GET", "large"))));
  await expect.poll(() => stats.bytesOut, { timeout: 60_000 }).toBeGreaterThan(VALUE.length);
  const { commands, bytesOut } = stats;
  const waiting = send(port, ["get", "large"]);
  await expect.poll(() => stats.commands, { timeout: 60_000 }).toBeGreaterThan(commands);
  expect(await send(port, ["get", "small"])).toEqual(["$1 v"]);
  expect(stats.bytesOut - bytesOut).toBeLessThan(100);
  stalled.destroy();
  expect((await waiting)[0]?.length).toBeGreaterThan(VALUE.length);
});
