import { setImmediate } from "node:timers/promises";
import type { Bitcoin } from "../bitcoin/client.ts";
import { Checker, type CheckerOptions } from "./checker.ts";

/** Opens a `Checker`, which validates blocks against Bitcoin, and catches it up. Undefined if aborted before that. */
export async function resumeChecker(
  options: CheckerOptions & { readonly bitcoin: Bitcoin },
  signal: AbortSignal,
  mayFollow?: () => void,
): Promise<Checker | undefined> {
  const yieldNow = () => setImmediate(undefined, { signal });
  const checker = new Checker({ ...options, bitcoin: options.bitcoin.until(signal), yieldNow });
  try {
    await checker.resume(mayFollow);
    return checker;
  } catch (error) {
    if (signal.aborted) return undefined;
    throw error;
  }
}
