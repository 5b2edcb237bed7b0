/** Reads the Lease object, and builds its acquired, renewed and released forms, as client-go's LeaseLock does. */
import type { Lease } from "kubernetes-types/coordination/v1.js";
import { microTime, parseMicroTime } from "./micro-time.ts";
import type { LeaseRecord } from "./types.ts";

/** Tells apart two processes with the same pod name, which `holderIdentity` can't. */
export const INCARNATION_ANNOTATION = "coracle.dev/incarnation";
/** On a released Lease: the pod that should take it. Others hold back briefly. */
export const HAND_TO_ANNOTATION = "coracle.dev/hand-to";
/**
 * @format all systems: The Lease's annotation `coracle.dev/lease-uid` of kvstore and mojave
 * The Lease's uid, as recorded by its last holder. A copied Lease gets a new uid, so members can detect the copy.
 * @since 0.4.0: the annotation, which older releases ignore.
 */
const UID_ANNOTATION = "coracle.dev/lease-uid";

export interface CandidateIdentity {
  readonly name: string;
  /** `<pod uid>/<process>` if the pod's uid is known; otherwise any value that is new for each process. */
  readonly incarnation: string;
}

type AnnotationChange = Readonly<Record<string, string | null>>;

export const recordOf = (lease: Lease | undefined): LeaseRecord => ({
  // A released Lease has an empty holder (as client-go writes it) or none.
  holder: lease?.spec?.holderIdentity || undefined,
  epoch: lease === undefined ? 0 : (lease.spec?.leaseTransitions ?? 0) + 1,
  renewal: parseMicroTime(lease?.spec?.renewTime),
  annotations: lease?.metadata?.annotations ?? {},
  ...(lease && isCopy(lease) && { isCopy: true }),
});

const isCopy = ({ metadata = {} }: Lease): boolean =>
  (metadata.annotations?.[UID_ANNOTATION] ?? metadata.uid) !== metadata.uid;

/** A Lease that is being created has no uid yet, and gets the annotation at its first renewal. */
const holderAnnotations = (base: Lease | undefined, change: AnnotationChange): Record<string, string> =>
  withChange(base?.metadata?.annotations, { ...change, [UID_ANNOTATION]: base?.metadata?.uid ?? null });

/** False until the Lease is first read, before it is created, and after it is deleted. */
export const leaseExists = (record: Pick<LeaseRecord, "epoch"> | undefined): boolean => (record?.epoch ?? 0) > 0;

export const isHeldBy = ({ holder, annotations }: LeaseRecord, { name, incarnation }: CandidateIdentity): boolean =>
  holder === name && annotations[INCARNATION_ANNOTATION] === incarnation;

/**
 * Whether an earlier process of this very pod holds the Lease: same name, same pod uid, another process. That process
 * is certainly dead, because the kubelet restarts a container only after the old one has ended. A pod that replaces
 * another has a different uid.
 */
export function isHeldByPredecessor(record: LeaseRecord, me: CandidateIdentity): boolean {
  const podUid = uidOf(me.incarnation);
  const isSamePod = podUid !== undefined && podUid === uidOf(record.annotations[INCARNATION_ANNOTATION] ?? "");
  return record.holder === me.name && isSamePod && !isHeldBy(record, me);
}

function uidOf(incarnation: string): string | undefined {
  const [uid, process] = incarnation.split("/");
  return process === undefined ? undefined : uid;
}

/** How long the holder's claim lasts: the duration that the holder recorded, not the observer's own setting. */
export const recordedDurationMs = (lease: Lease, fallbackMs: number): number =>
  lease.spec?.leaseDurationSeconds ? lease.spec.leaseDurationSeconds * 1000 : fallbackMs;

/** Changes with each write of the holder, and only then: others' annotations must not keep a dead holder alive. */
export const heartbeatOf = ({ spec }: Lease): string =>
  [spec?.holderIdentity, spec?.leaseTransitions, spec?.renewTime, spec?.leaseDurationSeconds].join("|");

export interface Acquisition {
  readonly me: CandidateIdentity;
  readonly epoch: number;
  readonly durationMs: number;
  readonly wallMs: number;
  readonly annotations: AnnotationChange;
}

/** The Lease as it is written to take it. Without `base`, it is a new object to create. */
export function acquired(base: Lease | undefined, name: string, acquisition: Acquisition): Lease {
  const { me, epoch, durationMs, wallMs, annotations } = acquisition;
  const now = microTime(wallMs * 1000);
  const annotationChange = { ...annotations, [INCARNATION_ANNOTATION]: me.incarnation, [HAND_TO_ANNOTATION]: null };
  return {
    apiVersion: "coordination.k8s.io/v1",
    kind: "Lease",
    metadata: {
      ...(base?.metadata ?? { name }),
      annotations: holderAnnotations(base, annotationChange),
    },
    spec: {
      ...base?.spec,
      holderIdentity: me.name,
      leaseDurationSeconds: Math.ceil(durationMs / 1000),
      acquireTime: now,
      renewTime: now,
      leaseTransitions: epoch - 1,
    },
  };
}

/**
 * The Lease as it is written to renew it. Its renew time always increases, even if the wall clock stands still or goes
 * back, because that increase is the sign of life.
 */
export function renewed(base: Lease, wallMs: number, annotations: AnnotationChange = {}): Lease {
  const last = parseMicroTime(base.spec?.renewTime) ?? 0;
  const renewTime = microTime(Math.max(wallMs * 1000, last + 1));
  return {
    ...base,
    metadata: { ...base.metadata, annotations: holderAnnotations(base, annotations) },
    spec: { ...base.spec, renewTime },
  };
}

/**
 * The Lease as it is written to release it. As in client-go, it has no holder, and a duration of one second in case
 * anyone misreads that. Its renew time increases only by a microsecond: this may be a rolled-back copy, and must not
 * look newer than the states that had followed it.
 */
export function released(base: Lease, wallMs: number, handTo: string | undefined): Lease {
  const renewedAt = parseMicroTime(base.spec?.renewTime);
  return {
    ...base,
    metadata: {
      ...base.metadata,
      annotations: withChange(base.metadata?.annotations, { [HAND_TO_ANNOTATION]: handTo ?? null }),
    },
    spec: {
      ...base.spec,
      holderIdentity: "",
      leaseDurationSeconds: 1,
      acquireTime: microTime(wallMs * 1000),
      renewTime: microTime(renewedAt === undefined ? wallMs * 1000 : renewedAt + 1),
    },
  };
}

/** Whether `record` predates `known`. Writes only raise epoch and renew time, so a backup must have been restored. */
export const isOlder = (record: LeaseRecord, known: LeaseRecord): boolean =>
  record.epoch < known.epoch || (record.epoch === known.epoch && (record.renewal ?? 0) < (known.renewal ?? 0));

/** Returns `own` with the rolled-back copy's metadata (its resourceVersion), so that it can overwrite the copy. */
export const reinstated = (copy: Lease, own: Lease): Lease => ({
  ...own,
  metadata: { ...copy.metadata, annotations: own.metadata?.annotations ?? {} },
});

/** A null removes an annotation. */
export function withChange(
  annotations: LeaseRecord["annotations"] | undefined,
  change: AnnotationChange,
): Record<string, string> {
  const entries = Object.entries({ ...annotations, ...change });
  return Object.fromEntries(entries.filter((entry): entry is [string, string] => entry[1] !== null));
}

/** Whether holder, epoch and annotations are equal. A mere renewal is no difference. */
export function isSameRecord(a: LeaseRecord | undefined, b: LeaseRecord | undefined): boolean {
  if (a === undefined || b === undefined) return a === b;
  return a.holder === b.holder && a.epoch === b.epoch && isSameAnnotations(a.annotations, b.annotations);
}

function isSameAnnotations(a: LeaseRecord["annotations"], b: LeaseRecord["annotations"]): boolean {
  const keys = Object.keys(a);
  return keys.length === Object.keys(b).length && keys.every((key) => a[key] === b[key]);
}
