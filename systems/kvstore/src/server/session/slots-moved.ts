/** Tells the clients that depend on a slot that it has moved to another shard. */

import { fromLatin1 } from "../../buffers.ts";
import { PushMessage } from "../../reply.ts";
import { type SlotRanges, slotOf, slotTable } from "../../shards/slot.ts";
import { wrongSlotReply } from "../cluster/wrong-slot.ts";
import type { ServerContext } from "./context.ts";
import type { Session } from "./session.ts";

export function notifySlotsMoved({ sessions, waiters, watchers, tracking }: ServerContext, slots: SlotRanges): void {
  const table = slotTable(slots);
  const hasMoved = (key: Buffer): boolean => table[slotOf(key)] === 1;
  for (const session of sessions()) {
    const awaited = waiters.keysOf(session).find(hasMoved);
    if (awaited) waiters.end(session, wrongSlotReply(slotOf(awaited)));
    for (const [key, , database] of session.transaction.watched) if (hasMoved(key)) watchers.changed(database, key);
    unsubscribe(session, hasMoved);
  }
  // This member no longer learns when these keys change, so clients must not keep them in their caches.
  tracking.changedAll();
}

/** Clients take a SUNSUBSCRIBE that they have not asked for as the sign to subscribe at the new owner. */
function unsubscribe(session: Session, hasMoved: (channel: Buffer) => boolean): void {
  const { shard } = session.subscriptions;
  for (const name of [...shard].map(fromLatin1).filter(hasMoved)) {
    session.server.channels.unsubscribe(session, "shard", name.toString("latin1"));
    session.push(new PushMessage(["sunsubscribe", name, shard.size]));
  }
}
