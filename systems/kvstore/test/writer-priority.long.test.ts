/** The thread that writes to LMDB gives way to the one that serves clients, except after a long write or a replay. */
import { readdirSync } from "node:fs";
import { getPriority, setPriority } from "node:os";
import { until } from "@coracle/testing";
import { afterEach, expect, it, vi } from "vitest";
import { operation } from "../src/store/apply/operations.ts";
import { encodeEntry } from "../src/store/encoding/entry.ts";
import { storedValue } from "../src/store/encoding/value.ts";
import { send } from "./support/conversation.ts";
import { startSolo } from "./support/solo-server.ts";

afterEach(() => void vi.restoreAllMocks());

function hasWriterPriority(thread: string): boolean {
  try {
    return getPriority(Number(thread)) === 10;
  } catch {
    // It has just ended.
    return false;
  }
}

const hasLowThread = (): boolean => readdirSync("/proc/self/task").some(hasWriterPriority);

it.skipIf(process.platform !== "linux" || getPriority() >= 10)(
  "the low-priority disk writer thread gets normal priority for a while after a bulk write",
  async () => {
    await using solo = await startSolo();
    const write = async (...words: string[]): Promise<void> => {
      await send(solo.server.port, words);
      await solo.store.flush();
    };
    await write("set", "a", "1");
    expect(hasLowThread()).toBe(true);
    const now = vi.spyOn(performance, "now").mockReturnValue(performance.now());
    await write("mset", ...Array.from({ length: 17_000 }, (_, n) => [`k${n}`, "v"]).flat());
    await until(() => !hasLowThread(), "the first thread to end");
    now.mockReturnValue(performance.now() + 31_000);
    await write("set", "b", "1");
    expect([hasLowThread(), solo.store.written.size]).toEqual([true, 17_002]);
  },
);

it.skipIf(process.platform !== "linux" || getPriority() >= 10)(
  "a member that replays old entries saves its progress unasked, at normal priority",
  async () => {
    await using solo = await startSolo();
    await solo.log.propose(encodeEntry(Date.now() - 60_000, [operation("put", "a", storedValue(Buffer.from("1")))]));
    await until(() => solo.store.written.size === 1, "the data file to have the entry");
    expect(hasLowThread()).toBe(false);
  },
);

// This one is last, since a process without privileges can't get its priority back.
it.skipIf(process.platform !== "linux" || getPriority() >= 10)(
  "a server started with `nice -n 11` writes its data file",
  async () => {
    setPriority(11);
    await using solo = await startSolo();
    await send(solo.server.port, ["set", "a", "1"]);
    await solo.store.flush();
    // As root, raising the priority would succeed.
    expect([hasLowThread(), solo.store.written.size]).toEqual([false, 1]);
  },
);
