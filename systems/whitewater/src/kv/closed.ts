/**
 * Keeps clients out of a store whose standby has taken over. An entry of the log closes it, and `store/apply.ts` refuses
 * all writes behind that one, whichever member has accepted them. These checks cover reads, and keep the log from growing.
 */
import type { Raft } from "@coracle/raft";
import type { WhitewaterError } from "../errors.ts";
import { refuse } from "../refusals.ts";
import { allowedWhileClosed, commandNameOf } from "../store/commands.ts";
import type { Store } from "../store/types.ts";

type Closable = Pick<Store, "closedReason">;
type Log = Pick<Raft, "propose" | "readBarrier" | "status">;

export const refusalIfClosed = ({ closedReason }: Closable): WhitewaterError | undefined =>
  closedReason === undefined ? undefined : refuse("store-closed", {}, closedReason);

export function requireOpen(store: Closable): void {
  const refusal = refusalIfClosed(store);
  if (refusal) throw refusal;
}

/** A member that lags learns of the closing only by the barrier, when the successor may have newer values already. */
export const whileOpen = (raft: Log, store: Closable): Log => ({
  status: () => raft.status(),
  readBarrier: (signal) => raft.readBarrier(signal).then(() => requireOpen(store)),
  propose(command, signal) {
    const refusal = refusalIfClosed(store);
    const isRefused = refusal && !allowedWhileClosed.has(commandNameOf(command));
    return isRefused ? Promise.reject(refusal) : raft.propose(command, signal);
  },
});
