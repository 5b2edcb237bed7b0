import { expect, it } from "vitest";
import { assess } from "../../base/src/integrity/assess.ts";
import { findLostQuorum } from "../../base/src/integrity/lost-majority.ts";
import { verificationText } from "../src/commands/verify.ts";
import { salvageCommands } from "../src/integrity/lost-majority.ts";
import { dataAdvice } from "../src/integrity/status.ts";

const clusterRef = { home: { kubeconfig: "/config" } };
const intact = (index, more = {}) => ({ isIntact: true, logEnd: { term: 2, index }, ...more });
const damaged = (index?, term = 2) => ({ isIntact: false, logEnd: index && { term, index }, voters: [] });
const SILENT = undefined;

function groupOf(elections) {
  const voters = elections.map((_, i) => ({ id: `id-${i}`, name: `w-${i}` }));
  const ownerReferences = [{ kind: "StatefulSet", name: "w" }];
  return {
    pods: voters.map(({ name }) => ({ pod: { metadata: { name, namespace: "prod", ownerReferences } } })),
    members: voters.map(({ id, name }, i) => ({
      member: name,
      election: elections[i] && { id, hasLeader: false, voters, ...elections[i] },
    })),
  };
}

function adviceFor(elections): string {
  const { members, pods } = groupOf(elections);
  return dataAdvice(members, pods, clusterRef).join("\n");
}

it.each([
  ["a majority is intact", [intact(9), intact(9), damaged(9)]],
  ["one of two voters is intact", [intact(9), damaged()]],
  ["an intact member has a leader", [intact(9, { hasLeader: true }), SILENT, damaged(9)]],
  ["nobody is damaged", [intact(9), SILENT, SILENT]],
])("status advises nothing if %s", (_, elections) => {
  expect(adviceFor(elections)).toBe("");
});

it.each([
  [
    "a damaged log ended no later",
    [intact(9), intact(8), damaged(9), damaged(), damaged(10)],
    "is on w-0, so this step loses nothing",
  ],
  ["the damaged logs were longer", [intact(9), intact(9), damaged(10), damaged(10), damaged(10)], "may lose the last"],
  ["the damaged logs had a later term", [intact(9), damaged(8, 3), damaged(8, 3)], "may lose the last"],
  ["the ends of the damaged logs are unknown", [intact(9), damaged(), damaged()], "may lose the last"],
  ["nobody is intact", [damaged(9), damaged(9), damaged(9)], "loses the writes after the damage"],
  ["a silent voter would make a majority", [intact(9), SILENT, damaged()], "No report from w-1. First bring them back"],
])("status says what can be lost if %s", (_, elections, text) => {
  expect(adviceFor(elections)).toContain(text);
});

const EMPTY = { emptyDisk: "new" };

function lostQuorumOf(states) {
  const { members } = groupOf(states.map((state) => (state?.emptyDisk ? undefined : state)));
  return findLostQuorum(members.map((member, i) => ({ ...member, emptyDisk: states[i]?.emptyDisk })));
}

it.each([
  ["two of three disks are empty", [EMPTY, intact(9), EMPTY], ["w-1"]],
  ["half of the disks are empty", [EMPTY, EMPTY, intact(9), intact(8)], ["w-2", "w-3"]],
  ["the only other member is damaged", [EMPTY, EMPTY, intact(9, { isIntact: false })], ["w-2"]],
])("the quorum is lost if %s", (_, states, survivors) => {
  expect(lostQuorumOf(states).survivors).toEqual(survivors);
});

it.each([
  ["a majority has its disks", [EMPTY, EMPTY, intact(9), intact(9), intact(9)]],
  ["a pod is silent", [EMPTY, EMPTY, EMPTY, intact(9), SILENT]],
  ["a member has a leader", [EMPTY, EMPTY, intact(9, { hasLeader: true })]],
  ["an empty disk has just become a voter", [EMPTY, { emptyDisk: "id-1" }, intact(9)]],
  ["all disks are empty, as at the first start", [EMPTY, EMPTY, EMPTY]],
])("the quorum does not count as lost if %s", (_, states) => {
  expect(lostQuorumOf(states)).toBeUndefined();
});

it("verify names the intact members and the commands, and promises no repair", () => {
  const { members, pods } = groupOf([intact(9), intact(9), damaged(9), damaged(9), damaged(9)]);
  const observations = members.map(({ member, election }) => ({
    name: member,
    report: { election, digests: [] },
    finding: election.isIntact ? undefined : { state: "damaged", detail: "a record is unreadable" },
  }));
  const result = assess(observations);
  expect(result.members.map(({ state }) => state)).toEqual(["intact", "intact", "damaged", "damaged", "damaged"]);
  const kubectl = "kubectl --kubeconfig /config --namespace prod";
  const text = verificationText({ ...result, salvage: salvageCommands(pods, clusterRef) }, "whitewater");
  expect(text.split("\n").slice(-6)).toEqual([
    "Damaged or different: w-2, w-3, w-4.",
    "Intact: w-0, w-1. That is no majority of the 5 voters. So they elect no leader, and no repair begins. Delete no volume.",
    expect.stringContaining("Every acknowledged write is on w-0, w-1, so this step loses nothing."),
    `  ${kubectl} set env statefulset w IGNORE_DAMAGE=true START_WAIT=10m && ${kubectl} delete pod w-0 w-1 w-2 w-3 w-4`,
    "Once all members are ready, remove both settings:",
    `  ${kubectl} set env statefulset w IGNORE_DAMAGE- START_WAIT-`,
  ]);
});
