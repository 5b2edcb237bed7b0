import { pause } from "@coracle/base/async";
import { resources } from "@coracle/kube";
import { BackupError } from "../errors.ts";
import type { BackupContext } from "../module.ts";

const POLL_MS = 250;
const LOG_EVERY_MS = 5000;

/** Waits for a step of a backup or restore. `what` follows "waiting for". Rejects with `timeout`. */
export async function waitFor(
  { timeoutMs = 300_000, log }: Pick<BackupContext, "timeoutMs" | "log">,
  what: string | (() => string),
  condition: () => Promise<boolean>,
): Promise<void> {
  const startedAt = performance.now();
  let loggedAt = startedAt;
  while (!(await condition())) {
    const awaited = typeof what === "string" ? what : what();
    const now = performance.now();
    if (now - startedAt > timeoutMs)
      throw new BackupError("timeout", `Waited ${timeoutMs / 1000} s in vain for ${awaited}.`);
    if (now - loggedAt > LOG_EVERY_MS) {
      loggedAt = now;
      log(`waiting for ${awaited}`);
    }
    await pause(POLL_MS);
  }
}

/** Waits until the first container of a pod runs. */
export const untilRunning = (context: BackupContext, name: string): Promise<void> =>
  waitFor(context, `${name} to start`, async () => {
    const { status } = await context.kube.get(resources.pods, name, { namespace: context.namespace });
    return status?.containerStatuses?.[0]?.state?.running !== undefined;
  });
