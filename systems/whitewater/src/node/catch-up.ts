/** Waits until a starting member has applied the log, which may take longer than one read barrier waits. */
import { setTimeout as delay } from "node:timers/promises";
import type { Raft, RaftMember } from "@coracle/raft";
import { systemCode } from "../errors.ts";

/** Also resolves if no leader answers, or when `signal` aborts. Never rejects. */
export async function catchUp(raft: Pick<Raft, "readBarrier">, signal: AbortSignal): Promise<void> {
  while (!signal.aborted) {
    const failure = await raft.readBarrier(signal).catch(systemCode);
    if (failure !== "lagging") return;
  }
}

const POLL_MS = 100;

/** Resolves once a repair has left a state that may be served, and never if the member stops before. */
export async function untilStateIsSound(
  { integrity }: Pick<RaftMember, "integrity">,
  stopped: AbortSignal,
): Promise<void> {
  while (!integrity.isStateSound)
    await (stopped.aborted ? new Promise(() => {}) : delay(POLL_MS, undefined, { ref: false }));
}
