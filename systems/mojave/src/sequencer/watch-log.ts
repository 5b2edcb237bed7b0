/** Closes the interfaces of a damaged sequencer, and tells when its process must restart. */
import { pause } from "@coracle/base/async";
import { codeOf, MojaveError } from "../errors.ts";
import type { Sequencer } from "./open.ts";
import type { Servers } from "./servers.ts";

const POLL_MS = 500;

const mustRestart = (reason: string) => new MojaveError("refused", `The sequencer must restart: ${reason}.`);

/** Runs until the signal aborts, and rejects for a restart. `restartReason` is the guard's request for one. */
export async function watchLog(
  { log, guard }: Pick<Sequencer, "log" | "guard">,
  servers: Pick<Servers, "stop">,
  restartReason: () => string | undefined,
  signal: AbortSignal,
): Promise<void> {
  for (let isClosed = false; !signal.aborted; await pause(POLL_MS, signal)) {
    const [reason, refusal] = [restartReason(), log.refusal()];
    if (reason !== undefined) throw mustRestart(reason);
    // The guard would blame the entry for a full disk, advise to skip it, and retry only rarely.
    if (refusal && codeOf(refusal.cause) === "disk")
      throw new MojaveError("refused", refusal.message, { cause: refusal });
    const isDamaged = guard.problem()?.state === "damaged";
    // A member that held more than its leader returns to service without a repair.
    if (isClosed && !guard.problem()) throw mustRestart("to open its interfaces again");
    if (isDamaged) await servers.stop();
    isClosed ||= isDamaged;
  }
}
