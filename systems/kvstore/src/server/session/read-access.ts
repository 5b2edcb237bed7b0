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

/** In cluster mode the client decides, by READONLY. The setting only says whether the data may be of any age. */
function replicaReadsOf({ server: { backend }, client, isDemoted }: Session): ReplicaReads {
  if (isDemoted) return "never";
  if (!activeShards(backend)) return backend.reads;
  if (!client.isReadonly) return "never";
  return backend.reads === "stale" ? "stale" : "bounded";
}

/** Errors that say that this member is not the primary, or has just ceased to be. */
const NOT_PRIMARY = /^(MOVED|CLUSTERDOWN|UNCERTAIN|UNBLOCKED force) /;
/** Those of them on which cluster clients act by themselves. */
const REDIRECTS = /^(MOVED|CLUSTERDOWN) /;

/**
 * Whether to end the connection instead of giving this answer.
 *
 * Client libraries pass such an error on to the program, which takes the command for failed: BullMQ records a finished
 * job as failed, and ioredis forgets its subscriptions. When the connection ends, they connect again, and many repeat
 * the command. Redis ends connections too when Sentinel replaces the primary.
 *
 * Libraries name themselves (CLIENT SETINFO). Everyone else gets the error, and so do libraries after a while:
 * otherwise a program that is set up to write to a replica would try for ever.
 */
export const shouldDisconnectInstead = ({ library, server }: Session, { message }: ReplyError): boolean =>
  library !== "" &&
  server.backend.isSettling &&
  NOT_PRIMARY.test(message) &&
  !(activeShards(server.backend) && REDIRECTS.test(message));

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

/** Without shards, MOVED is made with the primary's name in the cluster, which is of no use outside. */
export function withExternalAddress(session: Session, error: ReplyError): ReplyError {
  if (!error.message.startsWith("MOVED ") || session.server.router?.isOn) return error;
  const { primary } = session.server.backend.log.status();
  const address = primary && session.addressOf(primary);
  return address ? new ReplyError(`MOVED 0 ${address}`) : error;
}
