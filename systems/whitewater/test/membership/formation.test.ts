/**
 * Cases that the simulation never reaches, or not in every run: discovery shows pods of two StatefulSets together, and
 * a seat was lost.
 */
import { expect, it } from "vitest";
import { nextStep } from "../../src/membership/formation.ts";
import { NO_BALLOT, type PodReport } from "../../src/membership/types.ts";

const seat = (name: string) => ({ id: `disk of ${name}`, name, address: `${name}:8090` });
const report = (name: string, clusterId?: string): PodReport => ({
  self: seat(name),
  size: 1,
  promised: NO_BALLOT,
  known: [],
  ...(clusterId !== undefined && { cluster: { clusterId, seats: [seat(name)], hasLeader: true, you: "unknown" } }),
});

/** Returns the next step of `name`, which belongs to no cluster yet and hears these reports. */
function stepOf(name: string, ...heard: readonly PodReport[]) {
  const record = { disk: seat(name).id, promised: NO_BALLOT };
  const reports = new Map([report(name), ...heard].map((each) => [each.self.name, each]));
  const asked = { ask: { kind: "standing" }, record } as const;
  const founderNames = [name.replace(/\d+$/, "0")];
  return nextStep({
    self: seat(name),
    record,
    asked,
    size: 1,
    founderNames,
    others: [],
    reports,
    clusterIdOf: () => "c",
  });
}

it("a pod that finds only pods of another StatefulSet waits, and names them", () => {
  for (const stranger of [report("green-0"), report("green-0", "theirs")])
    expect(stepOf("blue-0", stranger)).toMatchObject({ kind: "wait", reason: expect.stringContaining("green-0") });
});

it("a pod joins the cluster of its own StatefulSet, even if discovery shows another", () => {
  expect(stepOf("blue-1", report("blue-0", "ours"), report("green-0", "theirs"))).toEqual({
    kind: "ask",
    ask: { kind: "join" },
  });
});

it("a pod that was removed before it joined takes a new id, even if a lagging member still lists it", () => {
  const says = (name: string, you: "removed" | "member"): PodReport => {
    const { cluster, ...rest } = report(name, "ours");
    return { ...rest, ...(cluster && { cluster: { ...cluster, you } }) };
  };
  expect(stepOf("blue-2", says("blue-0", "removed"))).toEqual({ kind: "renew" });
  expect(stepOf("blue-2", says("blue-0", "removed"), says("blue-1", "member"))).toEqual({ kind: "renew" });
});

it("pods whose names have no ordinal are not told apart by StatefulSet", () => {
  expect(stepOf("one", report("two", "theirs"))).toEqual({ kind: "ask", ask: { kind: "join" } });
});
