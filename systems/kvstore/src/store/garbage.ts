/**
 * Frees large buffers at once. V8 collects them only when enough new ones were made, and never on an idle thread. So a
 * few commands on values of 64 MiB would leave more garbage than a container has memory.
 */
import { setFlagsFromString } from "node:v8";
import { runInNewContext } from "node:vm";

/** More than ordinary writes leave in one piece, so they never pay for a collection. */
const COLLECT_AFTER_BYTES = 48 * 1024 * 1024;

let collect: (() => void) | undefined;

/** Call this when so many bytes have just become garbage on this thread. */
export function reportGarbage(bytes: number): void {
  if (bytes < COLLECT_AFTER_BYTES) return;
  if (!collect) {
    setFlagsFromString("--expose-gc");
    collect = runInNewContext("gc") as () => void;
  }
  collect();
}
