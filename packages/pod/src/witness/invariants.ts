/** Checks the invariants of `MemberState`, by their numbers, before a decision takes effect. */
import assert from "node:assert/strict";
import { hasConsent, isEmpty, type MemberState } from "./member.ts";
import type { DiskState, WitnessRecord } from "./record.ts";
import type { View } from "./update.ts";

export function checkTransition(before: MemberState, after: MemberState, disk: DiskState | undefined): void {
  assert(before.phase !== "open" || after.phase === "open", "(1) an open member stays open");
  const opensUnread = before.phase === "closed" && after.phase !== "closed" && !after.observed && !after.noted;
  assert(!opensUnread || after.isAbsent || (disk && !isEmpty(disk)), "(5) an empty disk waits for the API server");
}

/** `next` is undefined for a write that only removes a consent. */
export function checkWrite({ state, disk, observed }: View, next: WitnessRecord | undefined): void {
  const { record } = observed;
  assert(state.phase === "open" || hasConsent(observed), "(2) a writer has passed the comparison, or has consent");
  assert(disk.isConfirmed !== false, "(3) a leader has confirmed the writer");
  if (!next || next.id !== record?.id) return;
  assert(next.store === record.store && next.location === record.location, "(4) a history stays where it is");
  assert(state.mayGoBack || next.position >= record.position, "(4) a history's position does not fall");
}
