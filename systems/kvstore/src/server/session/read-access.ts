/** Whether a client may read on this member. */
import { ReplyError } from "../../reply.ts";
import { checkIntact, failureReply, redirectToPrimary } from "../access.ts";
import { activeShards, type Backend, type ReplicaReads } from "../backend.ts";
import type { Session } from "./session.ts";

export const LOADING = new ReplyError("LOADING kvstore is copying the data from the primary; try again in a moment");

/** Resolves with undefined once a read may run, or with the error if this member (a replica, say) may not answer. */
export async function admitRead(session: Session): Promise<ReplyError | undefined> {
  const { backend } = session.server;
  if (backend.store.isRestoring) return LOADING;
  const { id, role, primary, staleMs } = backend.log.status();
  if (role === "primary") return barrier(backend);
  const damaged = checkIntact(backend);
  if (damaged) return primary === undefined || primary === id ? damaged : redirectToPrimary(backend, primary);
  const reads = replicaReadsOf(session);
  if (reads === "stale" || (reads === "bounded" && staleMs <= backend.maxStalenessMs)) return undefined;
  if (primary === undefined && reads === "bounded")
    return new ReplyError(
      `MASTERDOWN this replica's data is ${staleText(staleMs)} and there is no primary now; try again`,
    );
  return redirectToPrimary(backend, primary);
}

/** A client that follows redirections decides by READONLY. The setting only says whether the data may be of any age. */
function replicaReadsOf({ server: { backend }, client, isDemoted }: Session): ReplicaReads {
  if (isDemoted) return "never";
  if (!activeShards(backend) && !client.followsRedirects) return backend.reads;
  if (!client.isReadonly) return "never";
  return backend.reads === "stale" ? "stale" : "bounded";
}

const staleText = (staleMs: number): string =>
  Number.isFinite(staleMs) ? `${Math.round(staleMs)} ms old` : "of unknown age";

async function barrier(backend: Backend): Promise<ReplyError | undefined> {
  try {
    await backend.log.readBarrier();
    return undefined;
  } catch (error) {
    return failureReply(backend, error);
  }
}
