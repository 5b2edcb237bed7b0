/** Checks whether the disk has space for more blocks. A leader without space hands over to one that has some. */
import { freeBytesOn } from "@coracle/base/disk";

/**
 * @limit mojave: minimum free space on the leader's disk | a sequencer with more free space, if any, becomes the leader
 */
const RESERVE_BYTES = 64 << 20;
const POLL_MS = 1000;

export interface DiskWatch {
  readonly isFull: boolean;
  stop(): void;
}

export function watchDisk(dir: string): DiskWatch {
  let isFull = false;
  const poll = async (): Promise<void> => {
    isFull = (await freeBytesOn(dir)) < RESERVE_BYTES;
  };
  // Ignore errors. If the disk does not answer, writes fail too, and that is noticed elsewhere.
  const timer = setInterval(() => void poll().catch(() => undefined), POLL_MS);
  timer.unref();
  return {
    get isFull() {
      return isFull;
    },
    stop: () => clearInterval(timer),
  };
}
