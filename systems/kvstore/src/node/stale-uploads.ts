/**
 * Drops the upload of an interrupted restore (store/apply/staged-restore.ts) if nobody resumes it, or if it is in the
 * way.
 */
import type { Logger } from "@coracle/pod";
import { messageOf } from "../errors.ts";
import { type Backend, isPrimary } from "../server/backend.ts";
import { runEvery } from "../shared-timers.ts";
import { restoreOperation } from "../store/apply/staged-restore.ts";
import { encodeEntry } from "../store/encoding/entry.ts";
import { RESUMABLE_RESTORE_VERSION } from "../store/versions.ts";

const CHECK_MS = 1000;
const KEEP_MS = 3600_000;

type Member = Pick<Backend, "store" | "log" | "disk">;

/** Returns a stop function. */
export function dropStaleUploads(member: Member, logger: Logger, isDataFrozen: () => boolean): () => void {
  const { store, log } = member;
  let seen = { id: "", atMs: 0 };
  return runEvery(CHECK_MS, () => {
    const { staged } = store;
    if (!staged?.isResumable) return;
    if (seen.id !== staged.id || !staged.isSuspended) seen = { id: staged.id, atMs: performance.now() };
    const reason = reasonToDrop(member, staged.isSuspended && performance.now() - seen.atMs);
    if (!reason || !isPrimary(log.status()) || isDataFrozen()) return;
    log.propose(encodeEntry(store.clockMs(), [restoreOperation("drop", staged.id)])).then(
      () => logger.info("dropped the upload of an unfinished restore", { reason }),
      (error: unknown) => logger.debug("an unfinished restore stays for now", { reason: messageOf(error) }),
    );
  });
}

/** `suspendedMs` is undefined while a client is sending. */
export function reasonToDrop(
  { log, disk }: Omit<Member, "store">,
  suspendedMs: number | undefined,
): string | undefined {
  // Such a member keeps no parts, and would lack them after its next upgrade.
  if (log.commandsVersion() < RESUMABLE_RESTORE_VERSION) return "a member runs an earlier release";
  if (suspendedMs === undefined) return undefined;
  if (disk.refusal(false) || log.status().replicas.some(({ isFull }) => isFull)) return "a disk is full";
  return suspendedMs >= KEEP_MS ? "nobody has resumed it for an hour" : undefined;
}
