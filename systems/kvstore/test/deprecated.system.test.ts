import { expect, it } from "vitest";
import { askOnce, Client, callOnce } from "../src/index.ts";
import { startSolo } from "./support/solo-server.ts";

it("the client's methods work by their deprecated names", async () => {
  await using solo = await startSolo();
  const { target } = solo;
  await using client = await Client.open(target);
  const increment = ["INCR", "n"];
  expect(await askOnce(target, ...increment)).toBe(1);
  expect(await client.ask(...increment)).toBe(2);
  expect(await client.askAll([increment, increment])).toEqual([3, 4]);
  expect(await client.askEach([increment])).toEqual([5]);
});

it("the server's deprecated isHolding is true while writes are paused", async () => {
  await using solo = await startSolo();
  expect(solo.server.isHolding).toBe(false);
  await callOnce(solo.target, "CLIENT", "PAUSE", "600000", "WRITE");
  expect(solo.server.isHolding).toBe(true);
});
