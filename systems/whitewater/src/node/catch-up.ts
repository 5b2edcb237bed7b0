/** Waits until a starting member has applied the log, which may take longer than one read barrier waits. */
import type { Raft } from "@coracle/raft";
import { systemCode } from "../errors.ts";

/** Also resolves if no leader answers, or when `signal` aborts. Never rejects. */
export async function catchUp(raft: Pick<Raft, "readBarrier">, signal: AbortSignal): Promise<void> {
  while (!signal.aborted) {
    const failure = await raft.readBarrier(signal).catch(systemCode);
    if (failure !== "lagging") return;
  }
}
