/** When a pod is told that it was removed. It then empties its disk, so this must be certain. */
import type { Member, RaftStatus } from "@coracle/raft";
import { expect, it } from "vitest";
import { membershipStatusOf } from "../../src/membership/membership-status.ts";

const members = (...ids: readonly string[]): readonly Member[] =>
  ids.map((id) => ({ id, name: `pod of ${id}`, address: "a:1", isLearner: false }));

interface Known {
  /** The members in force at this member, whether committed or not. */
  readonly inForce: readonly string[];
  readonly committed: readonly string[];
  readonly removed?: readonly string[];
}

/** `before` is known before a majority was asked, and `then` afterwards. Without `then`, no majority answers. */
function verdict(id: string, before: Known, then?: Known) {
  let known = before;
  const status = () =>
    ({
      members: members(...known.inForce),
      committed: { members: members(...known.committed), removed: known.removed ?? [] },
    }) as unknown as RaftStatus;
  const readBarrier = async (): Promise<void> => {
    if (!then) throw new DOMException("no majority", "TimeoutError");
    known = then;
  };
  return membershipStatusOf({ status, readBarrier }, id);
}

const THREE = { inForce: ["a", "b", "c"], committed: ["a", "b", "c"] };
const TWO = { inForce: ["a", "b"], committed: ["a", "b"] };

it("a removed member is told so once a majority confirms it", async () => {
  const gone = { ...TWO, removed: ["c"] };
  expect(await verdict("c", gone, gone)).toBe("removed");
  expect(await verdict("c", gone)).toBe("unknown");
});

it("a pod is not reported as removed before its removal is committed", async () => {
  const underWay = { inForce: ["a", "b"], committed: ["a", "b", "c"] };
  expect(await verdict("c", underWay, underWay)).toBe("member");
});

it("an unknown pod is reported absent, unless it turns out to be a member after catching up", async () => {
  expect(await verdict("c", TWO, TWO)).toBe("absent");
  expect(await verdict("c", TWO, THREE)).toBe("member");
});
