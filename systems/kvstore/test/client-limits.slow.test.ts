import { expect, it } from "vitest";
import { resp, talk } from "./support/raw.ts";
import { startSolo } from "./support/solo-server.ts";

it("CONFIG GET reports the idle timeout, in seconds", async () => {
  await using solo = await startSolo({ idleTimeoutMs: 300_000 });
  expect(await talk(solo.server.port, "CONFIG GET timeout\r\nQUIT\r\n")).toContain("timeout\r\n$3\r\n300\r\n");
});

it("shard channels count towards a client's limit of subscriptions", async () => {
  await using solo = await startSolo();
  const names = Array.from({ length: 65_536 }, (_, n) => `c${n}`);
  const answer = await talk(solo.server.port, resp("SSUBSCRIBE", ...names), "SUBSCRIBE more\r\nQUIT\r\n");
  expect(answer.slice(-70)).toMatch(/:65536\r\n-ERR too many subscriptions on one connection\r\n\+OK\r\n$/);
});
