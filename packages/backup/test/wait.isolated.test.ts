import { afterEach, beforeEach, expect, it, vi } from "vitest";
import { waitFor } from "../src/index.ts";

beforeEach(() => vi.useFakeTimers());
afterEach(() => vi.useRealTimers());

it.each([
  ["has no figures", () => ({}), 1],
  ["stands still", () => ({ bytes: 5 }), 1],
  ["rises for ten minutes", (minutes) => ({ still: 1, bytes: Math.min(minutes, 10) }), 11],
  ["begins anew every two minutes", (minutes) => ({ bytes: Math.floor(minutes * 2) % 4 }), 3],
])("a wait with a timeout of a minute, for work that %s, gives up in time", async (_, figuresAt, expected) => {
  const minutes = () => performance.now() / 60_000;
  const start = minutes();
  const progress = async () => figuresAt(minutes() - start);
  const ended = waitFor({ timeoutMs: 60_000, log() {} }, "a copy", async () => false, progress).catch((error) => ({
    code: error.code,
    minutes: Math.round(minutes() - start),
  }));
  await vi.runAllTimersAsync();
  expect(await ended).toEqual({ code: "timeout", minutes: expected });
});
