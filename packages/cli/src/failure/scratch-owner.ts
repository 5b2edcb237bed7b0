/**
 * The process that starts a scratch cluster, and removes it once its parent has disconnected or died. The cluster and
 * the commands on it are detached, so nothing else would end them after a SIGKILL. It also does the start, because a
 * cluster that is still loading can't be found by another process, and would come up after its removal.
 */
import { rm } from "node:fs/promises";
import { setTimeout as delay } from "node:timers/promises";
import { isAlive, type ProcessIdentity, signalGroup } from "@coracle/cluster/identity";
import { ensureDaemon, stopDaemon } from "../cluster/daemon-control.ts";
import { coracleHome, type Home } from "../home.ts";
import { STOP_SIGNALS } from "../supervision/messages.ts";

/** A drill's supervisor answers the first by undoing the fault, and the second by killing the drill. */
const ESCALATION = ["SIGINT", "SIGINT", "SIGKILL"] as const;
/** For each of those. Removing the cluster ends a fault in any case. */
const STOP_TIMEOUT_MS = 10_000;
const POLL_MS = 25;

async function own(home: Home): Promise<void> {
  let command: ProcessIdentity | undefined;
  process.on("message", (identity: ProcessIdentity) => (command = identity));
  const released = new Promise((resolve) => {
    for (const event of ["disconnect", ...STOP_SIGNALS]) process.on(event, resolve);
  });
  // The first command tries again, and says what is wrong.
  if (process.connected) await ensureDaemon(home).catch(() => undefined);
  if (process.connected) process.send?.("started", () => undefined);
  if (process.connected) await released;
  if (command) await end(command);
  await stopDaemon(home);
  await rm(home.dir, { recursive: true, force: true, maxRetries: 3 });
}

async function end(command: ProcessIdentity): Promise<void> {
  for (const signal of ESCALATION) {
    if (isAlive(command)) signalGroup(command, signal);
    const deadline = performance.now() + STOP_TIMEOUT_MS;
    while (isAlive(command) && performance.now() < deadline) await delay(POLL_MS);
  }
}

// The folder is an argument without a default, so that the user's own home can never be meant.
const [, , dir] = process.argv;
if (dir && process.send)
  own(coracleHome({ CORACLE_HOME: dir })).then(
    () => process.exit(0),
    () => process.exit(1),
  );
