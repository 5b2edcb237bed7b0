import { getPriority, setPriority } from "node:os";

const NICE = 10;

/**
 * Makes the calling thread give way to the one that serves clients. Only Linux has a priority for each thread. One that
 * is lower already stays, since raising it needs privileges.
 */
export function lowerThreadPriority(): void {
  if (process.platform === "linux" && getPriority() < NICE) setPriority(NICE);
}
