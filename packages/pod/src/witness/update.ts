/** Decides when a member looks at its record, and what it writes there. Pure. */
import { hasConsent, type MemberState, type Observation, waitsForAllVoters } from "./member.ts";
import {
  beginRecord,
  type DiskState,
  decide,
  isOtherBranch,
  logIn,
  progressOf,
  type RecordOrigin,
  type WitnessRecord,
} from "./record.ts";

/** How often a member that serves looks at the record. Disks that are old by less than about this are not noticed. */
const INTERVAL_MS = 10_000;

/** A member right after a read. */
export interface View {
  readonly state: MemberState;
  readonly disk: DiskState;
  readonly observed: Observation;
  /** The read before this one. */
  readonly previous: Observation | undefined;
  /** A member that stops begins no history: the object may by now be that of the next installation. */
  readonly isStopping: boolean;
}

export type Change =
  | { readonly kind: "begin"; readonly origin: RecordOrigin }
  | { readonly kind: "release" | "go-back" | "advance"; readonly record: WitnessRecord };

const hasGoneBack = ({ mayGoBack, highest }: MemberState, { position }: DiskState): boolean =>
  mayGoBack && position < highest;

const stillHeld = (record: WitnessRecord, { released = [] }: DiskState): readonly string[] =>
  record.holds.filter((name) => !released.includes(name));

const holdsMore = ({ holds = [] }: DiskState, record: WitnessRecord): boolean =>
  holds.some((name) => !record.holds.includes(name));

/** After an upgrade, the record names no history yet. */
const namesMore = (disk: DiskState, record: WitnessRecord): boolean => disk.log !== undefined && !logIn(record);

/** What must not wait for the interval: a consent, the first data, a new wallet, a new history, a step back, a retry. */
export function isDue(state: MemberState, disk: DiskState | undefined, nowMs: number): boolean {
  const { phase, observed, synced } = state;
  if (phase === "closed" || nowMs - state.attemptedAtMs >= INTERVAL_MS) return true;
  if (state.problem !== undefined && !state.isAbsent) return true;
  if (disk?.isConfirmed === false) return waitsForAllVoters(state, disk, nowMs);
  if (!disk || !observed || phase !== "open" || state.problem !== undefined) return false;
  const isFirstData = disk.position > 0 && !disk.mayBeFork && !observed.record?.position;
  const isOther = disk.store !== synced?.store || String(disk.holds) !== String(synced.holds);
  const begins = decide(disk, observed.record, observed.location).kind === "begin";
  return isFirstData || isOther || begins || hasGoneBack(state, disk);
}

/** Undefined if the record stays as it is. */
export function changeOf({ state, disk, observed, previous, isStopping }: View): Change | undefined {
  if (disk.isConfirmed === false) return undefined;
  const { record, location } = observed;
  const isOpen = state.phase === "open";
  if (record && isOpen && stillHeld(record, disk).length < record.holds.length) return { kind: "release", record };
  const decision = decide(disk, record, location);
  if (decision.kind === "begin") return isStopping ? undefined : decision;
  if (!record) return undefined;
  const before = previous?.record;
  if (decision.kind === "wait") {
    if (state.phase === "closed")
      return hasConsent(observed) && !disk.isCatchingUp ? { kind: "begin", origin: "accepted-loss" } : undefined;
    const hasLeft = hasGoneBack(state, disk) || (state.mayGoBack && isOpen && isOtherBranch(disk, record));
    const goesBack = disk.store === record.store && record.id === before?.id && hasLeft;
    return goesBack ? { kind: "go-back", record } : undefined;
  }
  // If the position has moved since the last look, another member keeps it up to date.
  const isKeptByOther = !isStopping && before !== undefined && record.position > before.position;
  const raises = disk.position > record.position && !disk.mayBeFork && !isKeptByOther;
  return raises || holdsMore(disk, record) || (!isKeptByOther && namesMore(disk, record))
    ? { kind: "advance", record }
    : undefined;
}

/** Undefined if nothing is left of the change. `position` is what no crash can take back, and `id` is random. */
export function recordAfter(
  { disk, observed }: View,
  change: Change,
  { position, id, nowMs }: { readonly position: number; readonly id: string; readonly nowMs: number },
): WitnessRecord | undefined {
  if (change.kind === "begin") {
    const history = { id, origin: change.origin, location: observed.location, nowMs };
    return beginRecord({ ...disk, position }, observed.record, history);
  }
  const { kind, record } = change;
  const { holds = [] } = disk;
  if (kind === "release") return { ...record, holds: [...new Set([...stillHeld(record, disk), ...holds])] };
  if (kind === "go-back") return { ...record, ...progressOf({ ...disk, position }) };
  if (position > record.position || (position === record.position && namesMore(disk, record)))
    return { ...record, ...progressOf({ ...disk, position }), holds };
  return holdsMore(disk, record) ? { ...record, holds } : undefined;
}

/** Left in place, a consent that nobody has used would accept some later loss. */
export function isConsentUnused({ state, disk, observed: { consent }, previous }: View): boolean {
  return state.phase === "open" && disk.isConfirmed !== false && consent !== undefined && consent === previous?.consent;
}
