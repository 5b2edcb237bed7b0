/**
 * Makes writers wait from the start of a safety copy until the data is replaced. A write in between would be
 * acknowledged, and then be neither in the copy nor in the store.
 *
 * A freeze is a lease in the primary's memory, so a client that hangs can't block the store. The step that replaces the
 * data is therefore refused unless its freeze has lasted.
 */
import { OK, type Reply, ReplyError } from "../../reply.ts";
import { FREEZE_ENDED } from "../../reply-codes.ts";
import { checkWritable } from "../access.ts";
import type { ServerContext } from "../session/context.ts";
import { runPlanned } from "../session/planned.ts";
import type { Session } from "../session/session.ts";

const LEASE_MS = 30_000;
const ENDED = new ReplyError(
  `${FREEZE_ENDED}, since a failover or a broken connection let writers go on; run this again`,
);

/** `id` is that of the restore or import. Replies once the writes that were under way are committed. */
export async function freeze(session: Session, id: string): Promise<Reply> {
  const { backend, pause } = session.server;
  const refusal = checkWritable(backend, "now");
  if (refusal) return refusal;
  pause.beginFreeze({ id, epoch: backend.log.status().epoch, session }, LEASE_MS);
  // Very large writes join the proposer's queue only after a flush.
  await backend.store.flush().catch(() => {});
  return runPlanned(() => ({ reply: OK, operations: [] }), session, []);
}

export function renewFreeze({ server }: Session, id: string): Reply {
  const { pause } = server;
  const refusal = checkFrozen(server, id);
  if (refusal) pause.endFreeze(id);
  else if (pause.freeze) pause.beginFreeze(pause.freeze, LEASE_MS);
  return refusal ?? OK;
}

export const checkFrozen = ({ backend, pause }: ServerContext, id: string): ReplyError | undefined =>
  pause.freeze?.id === id && pause.freeze.epoch === backend.log.status().epoch ? undefined : ENDED;
