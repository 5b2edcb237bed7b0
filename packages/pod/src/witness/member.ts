/**
 * Decides for one member and one record whether the member serves, and whether it waits for all voters. Pure.
 *
 * Volume snapshots are of different moments, so a majority of them need not hold what the newest does. After a power
 * cut, a majority is enough, and one dead node must not keep the store down. The disks can't tell the two apart, but a
 * restored ConfigMap has a new uid. Then the election waits, and not only the clients, since a leader's first entry
 * already contradicts a longer log. The first record with the new uid ends the wait.
 *
 * A setting for the restore would not do, because a restore brings the pods back as they were saved. Nor would noting
 * the namespace on each disk, because a namespace often returns under its own name.
 */
import type { DiskCode } from "@coracle/base/integrity";
import { type DiskState, decide, hasNothing, isOtherBranch, type WitnessRecord } from "./record.ts";

/** How long a disk with data waits for an API server that is away. */
const MAX_WAIT_MS = 10_000;
/** How long silent voters are waited for without the ConfigMap or the right to it. A restore may create pods first. */
const MAX_ABSENCE_MS = 60_000;

/** What one read of the ConfigMap has shown. */
export interface Observation {
  readonly record: WitnessRecord | undefined;
  /** The object's uid. */
  readonly location: string;
  /** The value of the operator's annotation. */
  readonly consent?: string | undefined;
}

/**
 * The system must see to it that a closed member makes no progress by itself, so that whatever its position gains has
 * come from a peer that serves. Invariants, checked by `invariants.ts`:
 *
 * 1. A member that has passed the comparison stays open. From then on, lagging behind the record is normal.
 * 2. Only a member that has passed it writes, or one that has an operator's consent.
 * 3. Where there are leaders, only a member that one has confirmed writes. Any other may hold what the rest gave up.
 * 4. Within a history, store and location stay, and the position falls only if the data may go back on purpose.
 * 5. While the API server is away, an empty disk stays closed, because it would begin a second store.
 */
export interface MemberState {
  /** `unchecked`: it serves, but has not been compared. */
  readonly phase: "closed" | "unchecked" | "open";
  readonly configMap: string;
  readonly mayGoBack: boolean;
  readonly startedAtMs: number;
  readonly observed?: Observation | undefined;
  /** The record that the disk was known to lack before this start. */
  readonly noted?: WitnessRecord | undefined;
  /** Why the last attempt to read or write failed. */
  readonly problem?: string | undefined;
  /** Whether an attempt has found no token, no right or no object, and none has succeeded since. */
  readonly isAbsent?: boolean;
  readonly attemptedAtMs: number;
  /** The disk at the last attempt that succeeded. */
  readonly synced?: DiskState;
  /** The highest position of this disk that the record may have. */
  readonly highest: number;
}

export interface Lack {
  readonly reason: string;
  /** The annotation's value that would end the wait. */
  readonly consent?: string;
  readonly awaits?: readonly string[];
  readonly code?: DiskCode;
}

export const isEmpty = (disk: DiskState): boolean => disk.isEmpty ?? hasNothing(disk);

/** Whether the store is not known to have run with this object: that is a copy, or has no record. */
const isNewLocation = ({ record, location }: Observation): boolean => record?.location !== location;

/** This consent names the object, so one that was copied with it does not count. */
const hasConsentForCopy = (observed: Observation): boolean =>
  isNewLocation(observed) && observed.consent === observed.location;

export const hasConsent = (observed: Observation): boolean =>
  hasConsentForCopy(observed) || (observed.consent !== undefined && observed.consent === observed.record?.id);

/** Volumes at a new location may be snapshots of different moments, so a majority need not have what the newest has. */
function isUnconfirmedCopy(disk: DiskState, observed: Observation): boolean {
  const isNewStore = isEmpty(disk) && disk.store !== observed.record?.store;
  return disk.isConfirmed === false && !isNewStore && isNewLocation(observed) && !hasConsentForCopy(observed);
}

/** Whether the member must help to elect no leader while a voter is silent. */
export function waitsForAllVoters(state: MemberState, disk: DiskState | undefined, nowMs: number): boolean {
  if (!disk) return true;
  if (state.observed) return isUnconfirmedCopy(disk, state.observed);
  if (disk.isConfirmed !== false) return false;
  return state.problem === undefined || nowMs - state.startedAtMs < (state.isAbsent ? MAX_ABSENCE_MS : MAX_WAIT_MS);
}

/** Whether a closed member's chain is of another branch than the recorded one, or has not been compared yet. */
export function mayBeOtherBranch({ phase, observed, noted }: MemberState, disk: DiskState | undefined): boolean {
  if (phase !== "closed" || !disk || isEmpty(disk)) return false;
  const record = observed ? observed.record : noted;
  return record ? isOtherBranch(disk, record) : !observed;
}

/** For a closed member: its next phase, or why it stays closed. */
export function admit(state: MemberState, disk: DiskState | undefined, nowMs: number): "open" | "unchecked" | Lack {
  const { observed, noted, problem } = state;
  if (observed) return lackOf(disk, observed) ?? "open";
  if (state.isAbsent) return "unchecked";
  const reason = `it has not read the ConfigMap ${state.configMap} yet`;
  if (problem === undefined) return { reason };
  if (noted) return lackOf(disk, { record: noted, location: noted.location }) ?? "unchecked";
  if (disk && !isEmpty(disk) && nowMs - state.startedAtMs >= MAX_WAIT_MS) return "unchecked";
  return { reason: `${reason}, which says whether its disk lacks data: ${problem}` };
}

function lackOf(disk: DiskState | undefined, observed: Observation): Lack | undefined {
  const { record, location } = observed;
  if (!record) return undefined;
  if (!disk) return { reason: "its data is not open yet" };
  const decision = decide(disk, record, location);
  if (decision.kind !== "wait") return undefined;
  if (disk.isCatchingUp) return { reason: `it is still catching up, and must reach position ${record.position}` };
  return { reason: decision.reason, consent: record.id, ...(decision.code && { code: decision.code }) };
}

/** Why a member of a copy serves nobody yet, whatever its phase. */
export function lackOfCopy({ observed }: MemberState, disk: DiskState | undefined): Lack | undefined {
  if (!disk || !observed || !isUnconfirmedCopy(disk, observed)) return undefined;
  const { awaits = [] } = disk;
  const origin = observed.record ? "the store is a copy" : "the store may be a copy";
  if (awaits.length === 0) return { reason: `${origin}, and no leader has confirmed this member yet` };
  const reason = `${origin}, and waits for ${awaits.join(", ")}, whose data may be newer`;
  return { reason, consent: observed.location, awaits };
}

/** The state after a read. `closedFor` is set if a member that has served unchecked turns out to lack data. */
export function observe(
  state: MemberState,
  disk: DiskState | undefined,
  found: Observation,
): { readonly state: MemberState; readonly closedFor?: string } {
  const before = state.observed?.record;
  // A record that vanishes does not let a member go that knows of a loss.
  const record = found.record ?? (state.phase === "closed" ? before : undefined);
  const next = { ...state, observed: { ...found, record } };
  if (!disk || state.phase === "open") return { state: next };
  const decision = decide(disk, record, found.location);
  if (decision.kind !== "wait") return { state: { ...next, phase: "open" } };
  if (state.phase === "closed" || !before) return { state: next };
  // A member that only lags reaches, within an interval, the record that it has read before.
  if (decide(disk, before, found.location).kind !== "wait") return { state: { ...next, phase: "open" } };
  return { state: { ...next, phase: "closed" }, closedFor: decision.reason };
}
