/** Steps down as primary by releasing the Lease before it expires. */
import type { Core } from "../core/core.ts";
import type { Input } from "../core/types.ts";
import type { Settings } from "./settings.ts";

/** `to` names the successor, if any. Never rejects. */
export async function releaseLease(
  { election, logger, id, clock, timing }: Pick<Settings, "election" | "logger" | "id" | "clock" | "timing">,
  core: Pick<Core, "beginLeaseRelease">,
  submit: (input: Input) => void,
  reason: string,
  to: string | undefined,
): Promise<void> {
  core.beginLeaseRelease();
  await election
    .stepDown(reason, to)
    .catch((error: unknown) => logger.warn({ error: String(error) }, "the Lease was not let go"));
  const { observed, term } = election;
  if (term || observed?.holder !== id) return;
  // The API refuses to release the Lease, for example because the pod was deleted by force. Tell the others, so that
  // they need not wait until it ends.
  submit({ type: "ended", epoch: observed.epoch });
  // A node that stops closes its connections. Wait until the message has been sent.
  await new Promise<void>((resolve) => void clock.after(timing.tickMs, resolve));
}
