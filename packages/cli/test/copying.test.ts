import { BackupError } from "@coracle/backup";
import { expect, it, vi } from "vitest";
import { whileCopying } from "../src/integrity/copying.ts";

const TIMEOUT = new BackupError("timeout", "Waited 600 s in vain.");

it.each([
  { copied: [0], waits: 1 },
  { copied: [100, 200, 200], waits: 3 },
  { copied: [100, 20], waits: 2 },
])("a member whose copy has $copied bytes at the timeouts is waited for $waits times", async ({ copied, waits }) => {
  const wait = vi.fn(() => Promise.reject(TIMEOUT));
  await expect(whileCopying(async () => copied[wait.mock.calls.length - 1] ?? 0, wait)).rejects.toBe(TIMEOUT);
  expect(wait).toHaveBeenCalledTimes(waits);
});

it("the wait ends once the member is ready, and with any error but a timeout", async () => {
  const wait = vi.fn().mockRejectedValueOnce(TIMEOUT).mockResolvedValueOnce(undefined);
  await whileCopying(async () => 100, wait);
  wait.mockRejectedValueOnce(new RangeError("forbidden"));
  await expect(whileCopying(async () => 100, wait)).rejects.toThrow("forbidden");
  expect(wait).toHaveBeenCalledTimes(3);
});
