/** Removes an operator's annotations once the group works without them. Left there, they could give up later writes. */
import { writeOffKey } from "../core/in-sync-record.ts";
import { SKIP_ANNOTATION } from "../integrity/skip.ts";
import type { Settings } from "./settings.ts";

/** Halted members get this long to act on a skip, or to say why they don't. */
const SKIP_GRACE_MS = 10_000;

/** Returns a function to call at each tick, with whether this member is a primary that has committed in its epoch. */
export function staleAnnotationRemover({
  election,
  annotation,
  clock,
  logger,
}: Settings): (isServing: boolean) => void {
  const writeOff = writeOffKey(annotation);
  let skipSeenAt = Infinity;
  let isWriting = false;
  const remove = async (key: string): Promise<void> => {
    isWriting = true;
    await election
      .annotate(() => ({ [key]: null }))
      .then(
        () => logger.info({ annotation: key }, "removed an annotation of the Lease that is no longer needed"),
        () => {}, // The next tick or the next primary tries again.
      );
    isWriting = false;
  };
  return (isServing) => {
    const annotations = isServing && election.term ? election.observed?.annotations : undefined;
    skipSeenAt = annotations?.[SKIP_ANNOTATION] ? Math.min(skipSeenAt, clock.now()) : Infinity;
    if (isWriting) return;
    if (annotations?.[writeOff]) void remove(writeOff);
    else if (clock.now() - skipSeenAt >= SKIP_GRACE_MS) void remove(SKIP_ANNOTATION);
  };
}
