import type { Lease } from "kubernetes-types/coordination/v1.js";
import { describe, expect, test } from "vitest";
import { decide, type Observation, observe, type View } from "../../src/election/decide.ts";
import {
  acquired,
  HAND_TO_ANNOTATION,
  INCARNATION_ANNOTATION,
  isOlder,
  recordOf,
  released,
  renewed,
} from "../../src/election/lease.ts";
import { electionTiming } from "../../src/election/timing.ts";

const timing = electionTiming(15_000);
const me = { name: "pod-0", incarnation: "first" };
const other = { name: "pod-1", incarnation: "x" };
const wallMs = 1_700_000_000_000;

const takenBy = (holder: { name: string; incarnation: string }, epoch = 3): Lease =>
  acquired(undefined, "lease", { me: holder, epoch, durationMs: 15_000, wallMs, annotations: {} });
const seen = (lease: Lease | undefined, at = 1000): Observation => observe(undefined, lease, at, 15_000);
const view = (parts: Partial<View>): View => ({
  me,
  timing,
  observation: undefined,
  term: undefined,
  yieldUntil: 0,
  holdOffUntil: 0,
  predecessor: "release",
  ...parts,
});

const handed = (to: string): Lease => released(takenBy(other), wallMs, to);

test.each<[string, View, number, string, number?]>([
  ["the Lease was not read yet", view({}), 0, "wait"],
  ["there is no Lease", view({ observation: seen(undefined) }), 1000, "take"],
  ["another pod holds the Lease", view({ observation: seen(takenBy(other)) }), 15_999, "wait", 16_000],
  ["another pod's Lease has expired", view({ observation: seen(takenBy(other)) }), 16_000, "take"],
  ["the Lease was released", view({ observation: seen(released(takenBy(other), wallMs, undefined)) }), 1000, "take"],
  ["the Lease was handed to this pod", view({ observation: seen(handed("pod-0")) }), 1000, "take"],
  ["the Lease was handed to another pod", view({ observation: seen(handed("pod-2")) }), 2999, "wait", 3000],
  ["the named successor did not take the Lease in time", view({ observation: seen(handed("pod-2")) }), 3000, "take"],
  ["yieldFor is still in effect", view({ observation: seen(undefined), yieldUntil: 5000 }), 4999, "wait", 5000],
  [
    "the Lease was handed to this pod during yieldFor",
    view({ observation: seen(handed("pod-0")), yieldUntil: 5000 }),
    1000,
    "wait",
    5000,
  ],
  ["this pod gave the Lease up", view({ observation: seen(handed("pod-2")), holdOffUntil: 9000 }), 8999, "wait", 9000],
  [
    "this pod handed the Lease over, and it was handed back",
    view({ observation: seen(handed("pod-0")), holdOffUntil: 5000 }),
    1000,
    "take",
  ],
  ["the time given to yieldFor is over", view({ observation: seen(undefined), yieldUntil: 5000 }), 5000, "take"],
  ["this process holds the Lease without a term", view({ observation: seen(takenBy(me)) }), 1000, "take"],
  [
    "another process with this pod's name holds the Lease",
    view({ observation: seen(takenBy({ ...me, incarnation: "second" })) }),
    15_999,
    "wait",
    16_000,
  ],
  [
    "a dead process of this pod holds the Lease",
    view({
      me: { name: "pod-0", incarnation: "uid/2" },
      observation: seen(takenBy({ name: "pod-0", incarnation: "uid/1" })),
    }),
    1000,
    "release",
  ],
  [
    "a dead process of this pod holds the Lease, and `predecessor` is `succeed`",
    view({
      me: { name: "pod-0", incarnation: "uid/2" },
      observation: seen(takenBy({ name: "pod-0", incarnation: "uid/1" })),
      predecessor: "succeed",
    }),
    1000,
    "take",
  ],
  [
    "a pod with the same name and another uid holds the Lease",
    view({
      me: { name: "pod-0", incarnation: "uid/2" },
      observation: seen(takenBy({ name: "pod-0", incarnation: "old/1" })),
    }),
    15_999,
    "wait",
    16_000,
  ],
  [
    "a pod with another name and the same uid holds the Lease",
    view({
      me: { name: "pod-0", incarnation: "uid/2" },
      observation: seen(takenBy({ name: "pod-1", incarnation: "uid/1" })),
    }),
    15_999,
    "wait",
    16_000,
  ],
  ["it leads", view({ observation: seen(takenBy(me)), term: { epoch: 3, validUntil: 9000 } }), 8999, "renew"],
  [
    "the renew deadline has passed",
    view({ observation: seen(takenBy(me)), term: { epoch: 3, validUntil: 9000 } }),
    9000,
    "end",
  ],
  [
    "another pod took the Lease during the term",
    view({ observation: seen(takenBy(other)), term: { epoch: 3, validUntil: 9000 } }),
    2000,
    "end",
  ],
  [
    "this pod holds the Lease with a later epoch than its term's",
    view({ observation: seen(takenBy(me, 4)), term: { epoch: 3, validUntil: 9000 } }),
    2000,
    "end",
  ],
  [
    "the Lease was deleted during the term",
    view({ observation: seen(undefined), term: { epoch: 3, validUntil: 9000 } }),
    2000,
    "end",
  ],
])("the election decides its next action when %s", (_, given, now, kind, until) => {
  const action = decide(given, now);
  expect(action.kind).toBe(kind);
  if (until !== undefined) expect(action).toMatchObject({ until });
});

describe("observing the Lease", () => {
  const first = seen(takenBy(other));

  test("a renewal extends the holder's Lease by the duration that the holder recorded", () => {
    const lease = renewed({ ...takenBy(other), spec: { ...takenBy(other).spec, leaseDurationSeconds: 40 } }, wallMs);
    expect(observe(first, lease, 5000, 15_000)).toMatchObject({ seenAt: 5000, expiresAt: 45_000 });
  });

  test("an annotation by another client does not extend the holder's Lease", () => {
    const touched = { ...takenBy(other), metadata: { annotations: { hello: "world" }, resourceVersion: "9" } };
    const next = observe(first, touched, 5000, 15_000);
    expect(next).toMatchObject({ seenAt: 1000, expiresAt: 16_000 });
    expect(next.record.annotations).toEqual({ hello: "world" });
  });

  test("the last renewal of a holder whose Lease was deleted still counts", () => {
    expect(observe(first, undefined, 5000, 15_000)).toMatchObject({ expiresAt: 16_000, record: { epoch: 0 } });
  });

  test("a Lease restored from an older copy is not taken before the current holder's time is over", () => {
    for (const copy of [released(takenBy(me, 2), wallMs, undefined), takenBy(me, 2)]) {
      const observation = observe(first, copy, 5000, 15_000);
      expect(observation.expiresAt).toBeGreaterThanOrEqual(16_000);
      expect(decide(view({ observation }), 15_999)).toMatchObject({ kind: "wait" });
      expect(decide(view({ observation }), 20_000)).toMatchObject({ kind: "take" });
    }
  });

  test("a holder without a recorded duration gets the observer's configured one", () => {
    const { leaseDurationSeconds: _, ...spec } = takenBy(other).spec ?? {};
    expect(observe(undefined, { spec }, 1000, 15_000).expiresAt).toBe(16_000);
  });
});

describe("the Lease as written", () => {
  const taken = takenBy(me, 7);

  test("has client-go's fields", () => {
    expect(taken.spec).toEqual({
      holderIdentity: "pod-0",
      leaseDurationSeconds: 15,
      acquireTime: "2023-11-14T22:13:20.000000Z",
      renewTime: "2023-11-14T22:13:20.000000Z",
      leaseTransitions: 6,
    });
    expect(taken.metadata).toEqual({ name: "lease", annotations: { [INCARNATION_ANNOTATION]: "first" } });
  });

  test("advances its renew time even when the wall clock goes back", () => {
    expect(renewed(taken, wallMs - 3_600_000).spec?.renewTime).toBe("2023-11-14T22:13:20.000001Z");
  });

  test("keeps the fields that other clients have set", () => {
    const base = { ...taken, metadata: { ...taken.metadata, labels: { a: "b" }, resourceVersion: "5" } };
    expect(renewed(base, wallMs, { x: "1" }).metadata).toMatchObject({
      labels: { a: "b" },
      resourceVersion: "5",
      annotations: { x: "1", [INCARNATION_ANNOTATION]: "first" },
    });
  });

  test("when released, is ordered after its own term but before any later renewal", () => {
    const later = renewed(taken, wallMs + 2000);
    const letGo = recordOf(released(taken, wallMs + 3_600_000, undefined));
    expect(isOlder(recordOf(taken), letGo)).toBe(true);
    expect(isOlder(letGo, recordOf(later))).toBe(true);
  });

  test("is released as in client-go, and acquiring it clears the handover annotation", () => {
    const free = released(taken, wallMs, "pod-2");
    expect(free.spec).toMatchObject({ holderIdentity: "", leaseDurationSeconds: 1, leaseTransitions: 6 });
    expect(free.metadata?.annotations?.[HAND_TO_ANNOTATION]).toBe("pod-2");
    const again = acquired(free, "lease", { me, epoch: 8, durationMs: 15_000, wallMs, annotations: { gone: null } });
    expect(again.metadata?.annotations).toEqual({ [INCARNATION_ANNOTATION]: "first" });
  });
});
