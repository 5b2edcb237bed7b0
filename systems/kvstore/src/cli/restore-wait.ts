/** Lets a restore wait for members that are starting, or electing a primary. */
import { setTimeout as delay } from "node:timers/promises";
import { KvStoreError, messageOf } from "../errors.ts";

/** A restore has failed for its `cause`, and has changed nothing. */
export class UnchangedError extends KvStoreError {}

const RETRY_MS = 500;
const TRANSIENT_REPLIES =
  /^(CLUSTERDOWN|MASTERDOWN|LOADING(?! kvstore is importing)|NOREPLICAS|TRYAGAIN|MOVED|READONLY|UNCERTAIN) /;

/** Errors after a change are wrapped in others that say so, and never count. */
function isTransient(error: unknown): boolean {
  if (error instanceof UnchangedError) return isTransient(error.cause);
  if (!(error instanceof KvStoreError)) return false;
  return error.code === "connection"
    ? !/^No TLS.*cert.*No command/.test(error.message)
    : TRANSIENT_REPLIES.test(error.message);
}

/** Begins `attempt` again for up to `waitMs`, while it fails for a reason that usually passes. */
export async function onceAvailable<T>(
  { waitMs, progress }: { readonly waitMs: number; readonly progress: { step: string } },
  attempt: () => Promise<T>,
): Promise<T> {
  const deadline = performance.now() + waitMs;
  for (;;) {
    try {
      return await attempt();
    } catch (error) {
      if (!isTransient(error) || performance.now() >= deadline) throw error;
      progress.step = `waiting for kvstore: ${messageOf(error instanceof UnchangedError ? error.cause : error)}`;
    }
    await delay(RETRY_MS);
  }
}
