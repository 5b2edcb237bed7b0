import { afterEach, expect, it, vi } from "vitest";
import { withProgress } from "../src/backup/restore-progress.ts";

afterEach(() => void vi.useRealTimers());

it("a restore reports its progress every three seconds until it ends", async () => {
  vi.useFakeTimers();
  const lines: string[] = [];
  const wait = () => vi.advanceTimersByTimeAsync(3000);
  await withProgress(
    (line) => lines.push(line),
    async (progress) => {
      await wait();
      await progress.counted(async (sendPart) => {
        for (const _ of [1, 2]) await sendPart("PART", [Buffer.alloc(2 ** 20)]);
      })(wait, 2 ** 20);
      await wait();
    },
  );
  await wait();
  expect(lines).toEqual([
    "reading and checking the backup",
    "sending the keys, 1 MiB so far",
    "sending the keys, 2 MiB so far",
    "saving the present keys, if any, and replacing them",
  ]);
});
