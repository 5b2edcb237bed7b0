/** Watches the free space on the data disk. A member without space accepts no writes and does not lead. */
import { freeBytesOn } from "@coracle/base/disk";
import type { Logger } from "@coracle/pod";
import type { Raft } from "@coracle/raft";
import { messageOf, WhitewaterError } from "../errors.ts";
import { isAllowedWithoutSpace } from "../store/commands.ts";

export interface DiskGuard {
  /** Free bytes at the last check; Infinity before the first. */
  freeBytes(): number;
  isFull(): boolean;
  /**
   * Rejects with `no-space` while the disk is nearly full. Commands that free space are accepted until half of the
   * reserve is used.
   */
  guarded(raft: Raft): Pick<Raft, "propose" | "readBarrier" | "status" | "subscribe">;
  start(raft: Pick<Raft, "status" | "transferLeadership">): void;
  stop(): void;
}

const CHECK_MS = 1000;
const HAND_OVER_MS = 5000;

export function createDiskGuard(
  dir: string,
  reserveBytes: number,
  logger: Logger,
  freeBytesOf: (dir: string) => Promise<number> = freeBytesOn,
): DiskGuard {
  let free = Number.POSITIVE_INFINITY;
  let timer: NodeJS.Timeout | undefined;
  const isFull = (): boolean => free < reserveBytes;

  async function check(raft: Pick<Raft, "status" | "transferLeadership">): Promise<void> {
    const wasFull = isFull();
    free = await freeBytesOf(dir);
    if (isFull() && !wasFull)
      logger.error("the disk is nearly full: this member accepts no writes", { freeBytes: free });
    if (!isFull() && wasFull) logger.info("the disk has room again", { freeBytes: free });
    // Another member may have space. If none has, this one is elected again, and refuses writes.
    if (isFull() && raft.status().role === "leader")
      await raft.transferLeadership(undefined, AbortSignal.timeout(HAND_OVER_MS));
  }

  return {
    freeBytes: () => free,
    isFull,
    guarded: (raft) => ({
      propose: (command, signal) =>
        free < (isAllowedWithoutSpace(command) ? reserveBytes / 2 : reserveBytes)
          ? Promise.reject(noSpace(dir, free))
          : raft.propose(command, signal),
      readBarrier: (signal) => raft.readBarrier(signal),
      status: () => raft.status(),
      subscribe: (listener) => raft.subscribe(listener),
    }),
    start: (raft) => {
      const poll = (): void => {
        check(raft).catch((error: unknown) => logger.debug("the disk guard goes on", { reason: messageOf(error) }));
      };
      poll();
      timer = setInterval(poll, CHECK_MS);
      timer.unref();
    },
    stop: () => clearInterval(timer),
  };
}

const noSpace = (dir: string, free: number): WhitewaterError =>
  new WhitewaterError(
    "no-space",
    `The disk of ${dir} has ${Math.floor(free / 1024 / 1024)} MiB left, so nothing was written. Reads go on, and so do ` +
      "deletions and compactions while half of the reserve is left. Free space or enlarge the volume; " +
      "writes go on by themselves then.",
  );
