import { expect, it } from "vitest";
import { mayPostpone } from "../src/store/writer/flush-delay.ts";

it.each([
  ["few changes", 20, 100, 10_000, 0.05],
  ["few changes that take half of a core", 9.5, 100, 10_000, 0.5],
  ["few changes that take a whole core", 5, 100, 10_000, 1],
  ["large changes", 5, 100, 5e6, 0.05],
  ["many changes", 5, 10_000, 2e6, 0.05],
  ["very many changes", 0.5, 40_000, 6e6, 0.05],
])("%s wait for %d seconds", (_, seconds, count, sizeBytes, cores) => {
  let delays = 1;
  while (mayPostpone({ count, sizeBytes }, delays, 500, { user: delays * 500_000 * cores, system: 0 })) delays++;
  expect(delays / 2).toBe(seconds);
});
