import { Readable } from "node:stream";
import { remediesOf } from "@coracle/base";
import { expect, test } from "vitest";
import { findPodless } from "../src/deployment/podless-claims.ts";
import { foreignMembersOf } from "../src/emergency/foreign-disks.ts";
import { shardByName } from "../src/emergency/groups.ts";
import { planLoss, planSkip, planWriteOff, silenceRefusal } from "../src/emergency/plan.ts";
import { pendingService } from "../src/emergency/serving.ts";
import { CliError } from "../src/errors.ts";
import { adviceFor, withAdvice } from "../src/status/advice.ts";
import { dataLossOf } from "../src/status/witness.ts";

const IN_SYNC = "coracle.dev/in-sync";
const WITHOUT = `${IN_SYNC}-without`;
const commands = {
  ...{ restore: "restore", acceptLoss: "accept-loss", skipEntry: "skip-entry", scale: "scale", kubectl: "kubectl" },
  replaceDisk: (pod) => `replace-disk ${pod}`,
};
const left = (ordinal, shard = 0) => ({
  ...{ name: `data-m-${ordinal}`, pod: `m-${ordinal}`, statefulSet: "m", container: "server" },
  ...{ ordinal, shard, isAbandoned: false },
});
const leaseWith = (...members) =>
  new Map([["l", { [IN_SYNC]: JSON.stringify({ dataId: "d", epoch: 1, version: 1, members }) }]]);
const surveyOf = (members, more = {}) => ({
  members: members.map((each, n) => ({
    ...{ name: `m-${n}`, container: "server", namedShard: 0, claims: [`data-m-${n}`] },
    ...{ isReady: false, hasAnswered: true, ...each },
  })),
  ...{ claims: [], configMap: "witness", lease: "l", leases: leaseWith("m-0", "m-1"), ...more },
});
const advised = (survey, more = {}) =>
  adviceFor({ survey, foreign: [], ...more }, commands).map((advice) => advice.commands.join("; "));

const ready = { isReady: true };
const stuck = { problem: "entry 1:5 can't be applied: skip it" };
const missing = [{ record: "l", reason: "empty", consent: `${IN_SYNC}- ${WITHOUT}-`, needsRestart: true }];
const emptied = { witness: { lease: "l", shard: 0, missing } };

test("a PVC has no pod if it is beyond the replicas, or its shard's StatefulSet is gone", () => {
  const set = {
    metadata: { name: "m" },
    spec: { replicas: 2, volumeClaimTemplates: [{ metadata: { name: "data" } }] },
  };
  const claim = (name, app = "m", phase = "Bound") => ({ metadata: { name, labels: { app } }, status: { phase } });
  const claims = [
    ...["data-m-1", "data-m-10", "data-m-2", "data-m-3", "data-m-shard-1-0", "backup-pvc", "data-mm-4"].map((name) =>
      claim(name),
    ),
    claim("data-m-shard-2-0", "m-shard-2"),
    claim("data-m-5", "m", "Pending"),
  ];
  const found = findPodless(["m"], [set], claims, [{ metadata: { name: "m-3" } }]);
  expect(found.map(({ pod }) => pod)).toEqual(["m-2", "m-10", "m-shard-1-0"]);
});

test("a pod's name gives its shard in either layout", () => {
  const shardsIn = (layout) => ["m-1", "m-4", "m-shard-2-1"].map((pod) => shardByName("m", pod, layout));
  const layout = { "coracle.dev/members-per-shard": "3" };
  expect(shardsIn(undefined)).toEqual([0, 0, undefined]);
  expect(shardsIn(layout)).toEqual([0, 1, undefined]);
  expect(shardsIn({ ...layout, "coracle.dev/statefulset-per-shard": "true" })).toEqual([0, undefined, 2]);
});

test("members that begin empty don't wait for their shard's PVC without a pod", () => {
  const survey = surveyOf([emptied, emptied], { claims: [left(2), left(3, 1)] });
  expect(planLoss(survey)).toMatchObject([{ annotations: { [IN_SYNC]: null, [WITHOUT]: "m-2" }, silent: [] }]);
  const witnesses = survey.members.map(({ name, witness }) => ({ ...witness, member: name }));
  const dataLoss = dataLossOf(witnesses, false, commands, survey.claims);
  expect(dataLoss.accept).toContain(` ${WITHOUT}=m-2 &&`);
  expect(advised(survey, { dataLoss })).toEqual(["restore", "kubectl scale statefulset m --replicas 3", "accept-loss"]);
});

test("after the loss of the quorum, a store is restored, and a standby begins anew", () => {
  const findings = {
    survey: surveyOf([{}, {}, {}]),
    foreign: [],
    lostQuorum: { emptied: ["m-0"], survivors: ["m-2"] },
  };
  const linesFor = (more) => adviceFor(findings, { ...commands, backup: "backup", ...more })[0].commands;
  expect(linesFor({})).toEqual(["backup", "restore --delete-old-pvcs"]);
  expect(linesFor({ hasAgent: true })).toEqual(["restore --delete-old-pvcs"]);
  expect(linesFor({ isKnownStandby: true })).toEqual([
    "kubectl delete pvc data-m-2 --wait=false",
    "kubectl delete pod m-2",
  ]);
});

test("members that wait for such a PVC at their first start are given both ways out", () => {
  const survey = surveyOf([{}, {}], { claims: [left(2)], leases: new Map([["l", {}]]) });
  expect(advised(survey)).toEqual(["kubectl scale statefulset m --replicas 3", "accept-loss --member m-2"]);
  expect(planWriteOff(survey, "m-2")).toMatchObject([{ annotations: { [WITHOUT]: "m-2" } }]);
});

test("a PVC without a pod needs nothing beside a member that serves, or if Raft has removed its member", () => {
  expect(advised(surveyOf([ready, {}], { claims: [left(2)] }))).toEqual([]);
  const withVoter = (name) => surveyOf([{ election: { voters: [{ name }] } }], { claims: [left(2)], lease: undefined });
  expect(advised(withVoter("m-0"))).toEqual([]);
  expect(advised(withVoter("m-2"))).toEqual(["kubectl scale statefulset m --replicas 3"]);
});

test("a refusal tells a member that opens its data from a silent one, and from one without a pod", () => {
  const more = { claims: [left(3)], leases: leaseWith("m-0", "m-3") };
  const survey = surveyOf([emptied, {}, { hasAnswered: false }], more);
  const steps = planLoss(survey);
  expect(silenceRefusal(survey, steps, steps[0].silent).message).toContain(
    "m-1 still opens its data. The PVC data-m-3 has no pod. No answer from m-2.",
  );
});

test("a refusal advises waiting only while a silent member may yet answer", () => {
  const survey = surveyOf([emptied, { hasAnswered: false }, { hasAnswered: false }]);
  const steps = planLoss(survey);
  const refused = (...foreign) => silenceRefusal(survey, steps, steps[0].silent, foreign);
  const actionsOf = (error) => remediesOf(error).map(({ action }) => action);
  expect(refused("m-1").message).toMatch(/m-1 does not start, since its disk is of another.* No answer from m-2\./);
  expect(actionsOf(refused("m-1"))).toEqual(["retry", "add-flags"]);
  expect(actionsOf(refused("m-1", "m-2"))).toEqual(["add-flags"]);
});

test("an entry is skipped beside a ready primary only if that is known not to have applied it", () => {
  const beside = (appliedIndex) => surveyOf([stuck, stuck, { ...ready, appliedIndex }]);
  expect(planSkip(beside(4))).toMatchObject([{ members: ["m-0", "m-1", "m-2"], silent: [] }]);
  expect(advised(beside(4))).toEqual(["skip-entry"]);
  for (const index of [5, undefined]) expect(() => planSkip(beside(index))).toThrow("m-2 is ready");
  expect(advised(beside(5))).toEqual(["replace-disk m-0; replace-disk m-1"]);
  expect(advised(beside(undefined))).toEqual([]);
});

test.each([
  ["a code", { problem: "reworded", problemCode: "other-history" }],
  ["its witness's code", { witness: { missing: [{ reason: "reworded", code: "other-history" }] } }],
  ["the words of 0.4.0", { problem: "a leader lacks entries that are committed here, so this member keeps them" }],
])("a member of another history, known by %s, gets a new disk, but only while another serves", (_, diverged) => {
  expect(advised(surveyOf([ready, ready, diverged], { lease: undefined }))).toEqual(["replace-disk m-2"]);
  expect(advised(surveyOf([{}, {}, diverged], { lease: undefined }))).toEqual([]);
});

test("several unusable disks go together only if Raft's members name two clusters", () => {
  const lost = { problemCode: "other-history" };
  const advisedBeside = (server, foreign) =>
    advised(surveyOf([{ ...ready, ...server }, lost, lost], { lease: undefined }), { foreign });
  const [raft, foreign] = [{ election: { voters: [] } }, [{ name: "m-2" }]];
  expect(advisedBeside(raft, [])).toEqual(["replace-disk m-1; replace-disk m-2"]);
  expect(advisedBeside({}, foreign)).toEqual(["replace-disk m-1; replace-disk m-2"]);
  expect(advisedBeside(raft, foreign)).toEqual([
    "kubectl delete pvc data-m-1 data-m-2 --wait=false; kubectl delete pod m-1 m-2",
  ]);
});

test.each([
  ["a code", { reason: "reworded", code: "other-store" }],
  ["the words of 0.4.0", { reason: "its disk has the store A, but the one that ran here is B" }],
])("a voter is not taken for a member of another store, whose witness has %s", async (_, lack) => {
  const witness = { missing: [lack] };
  const leader = { ...ready, election: { voters: [{ id: "1" }] } };
  const survey = surveyOf([leader, { witness, election: { id: "1" } }, { witness, election: { id: "2" } }]);
  expect(await foreignMembersOf({}, survey, { pods: [] })).toMatchObject([{ name: "m-2" }]);
  expect(advised(survey)).toEqual([]);
});

test.each([
  ['{"msg":"waits","code":"other-store"}', 1],
  ['{"msg":"could not start","error":{"code":"other-store"}}', 1],
  ['{"msg":"could not start","error":{"code":"wrong-cluster"}}', 0],
  ['{"msg":"a task failed","error":{"code":"wrong-cluster","diskCode":"other-member"}}', 1],
  ["null", 0],
])("a silent member that has logged %s counts as %i of another store", async (line, count) => {
  const pod = { metadata: { name: "m-1" }, spec: { containers: [{ name: "server" }] } };
  const logs = async () => Readable.from([`listens\n${line}\n`]);
  expect(await foreignMembersOf({ kube: { logs } }, surveyOf([ready, {}]), { pods: [{ pod }] })).toHaveLength(count);
});

test.each([
  ["has not answered yet", {}],
  ["has not read its witness yet", { witness: { missing: [{ reason: "it has not read the ConfigMap yet" }] } }],
])("a member that keeps ending on another store's disk is known while its next attempt %s", async (_, member) => {
  const status = { containerStatuses: [{ lastState: { terminated: { exitCode: 1 } } }] };
  const pod = { metadata: { name: "m-1" }, spec: { containers: [{ name: "server" }] }, status };
  const logs = async (_, { previous }) => Readable.from([previous ? "This disk belongs to cluster A" : "listens"]);
  const found = await foreignMembersOf({ kube: { logs } }, surveyOf([ready, member]), { pods: [{ pod }] });
  expect(found).toMatchObject([{ name: "m-1" }]);
});

const shardsWith = (problem, slotsUnavailable) => ({
  ...{ isCoordinator: true, layout: { shards: 2, membersPerShard: 1 }, problems: [problem], slotsUnavailable },
  shards: [16384 - slotsUnavailable, 0].map((slots, shard) => ({ shard, slots, keys: 0, primary: `m-${shard}` })),
});

test("a shard of another store is replaced only while the others serve all slots", () => {
  const survey = surveyOf([ready, { ...ready, namedShard: 1 }]);
  const problem = "Shard 1 has the disks of another store; it stays out until they are emptied.";
  expect(advised(survey, { shards: shardsWith(problem, 0) })).toEqual([
    "scale --shards 1; kubectl delete pvc data-m-1; scale --shards 2",
  ]);
  expect(advised(survey, { shards: shardsWith(problem, 10) })).toEqual([]);
  const marked = shardsWith("reworded", 0);
  marked.shards[1].isForeign = true;
  expect(advised(survey, { shards: marked })).toMatchObject([expect.stringContaining("delete pvc data-m-1")]);
});

test.each([0, 1])("shard %i on another store's disks is emptied, and not the shard that serves", (shard) => {
  const survey = surveyOf([
    { ...ready, shard: 0 },
    { ...ready, shard: 1 },
  ]);
  const shards = shardsWith("No shard has said that it owns 8192 slots", 8192);
  [shards.shards[shard].isForeign, shards.shards[shard].slots, shards.shards[1 - shard].slots] = [true, 0, 8192];
  expect(advised(survey, { shards })).toEqual([
    `kubectl delete pvc data-m-${shard} --wait=false; kubectl delete pod m-${shard}`,
  ]);
});

test("slots without an owner are restored into the shard that has none", () => {
  const shards = shardsWith("No shard has said that it owns 8192 slots", 8192);
  expect(advised(surveyOf([ready]), { shards })).toEqual(["restore --shard 1"]);
});

test("a standby that has lost disks is never told to restore", () => {
  const survey = surveyOf([emptied, emptied], { isStandby: true });
  const witnesses = survey.members.map(({ name, witness }) => ({ ...witness, member: name }));
  expect(advised(survey, { dataLoss: dataLossOf(witnesses, false, commands) })).toEqual(["accept-loss"]);
  const shards = shardsWith("No shard has said that it owns 8192 slots", 8192);
  expect(advised(surveyOf([ready], { isStandby: true }), { shards })).toEqual([
    "kubectl delete pvc data-m-0 --wait=false; kubectl delete pod m-0",
  ]);
});

test("a store serves once a ready member misses nothing, and all slots have an owner", () => {
  const pending = (members, slotsUnavailable = 0, shard = undefined) =>
    pendingService(surveyOf(members).members, { slotsUnavailable, shards: [] }, shard);
  expect(pending([ready, {}])).toBeUndefined();
  expect(pending([{ ...ready, ...emptied }])).toBe("a member that serves (m-0: empty)");
  expect(pending([{ ...ready, hasAnswered: false }, {}])).toBe("a member that serves");
  expect(pending([ready], 5)).toContain("5 slots");
  expect(pending([ready, { shard: 1 }], 5, 0)).toBeUndefined();
  expect(pending([ready, { shard: 1 }], 5, 1)).toBe("a member that serves");
});

test("a store does not serve while it is closed, or while nothing says that a shard has its slots", () => {
  const { members } = surveyOf([ready, { shard: 1 }]);
  const report = { slotsUnavailable: 8192, shards: [{ shard: 0, isUnconfirmed: true }] };
  expect(pendingService(members, report, 0)).toContain("confirm the slots of shard 0");
  expect(pendingService(members, undefined, undefined)).toContain("which slots");
  expect(pendingService(members.slice(0, 1), undefined, undefined, "replaced")).toBe("the store to open (replaced)");
});

const outside = { shard: 1, missing: [{ record: "shard.json", reason: "has other data" }] };

test("a disk on which no member of a lost shard can start is deleted before any recovery", () => {
  const second = [{ shard: 1, witness: outside }, { shard: 1 }];
  const leases = new Map([...leaseWith("m-0"), ["l-1", leaseWith("m-1", "m-2").get("l")]]);
  const first = (members, more = { leases }) => {
    const survey = surveyOf(members, more);
    return advised(survey, { foreign: survey.members.slice(1, 2) })[0];
  };
  expect(first([ready, ...second])).toBe("kubectl delete pvc data-m-1 --wait=false; kubectl delete pod m-1");
  expect(first([ready, second[0], { ...second[1], ...ready }])).toBe("replace-disk m-1");
  // accept-loss can go on with the data of a member that has started.
  expect(first([ready, { ...second[0], ...emptied }, second[1]])).toBeUndefined();
  expect(first([ready, ...second], {})).toBeUndefined();
});

test("a member that can't start on its disk is not waited for, and a restore needs a flag to delete that disk", () => {
  const second = { shard: 1, witness: { ...emptied.witness, lease: "l-1", shard: 1 } };
  const leases = new Map([...leaseWith("m-0"), ["l-1", leaseWith("m-1", "m-2").get("l")]]);
  const survey = surveyOf([emptied, { shard: 1, witness: outside, hasAnswered: false }, second], { leases });
  expect(planLoss(survey).map(({ silent }) => silent)).toEqual([[], []]);
  const reports = survey.members.map(({ name, witness }) => ({ ...witness, member: name }));
  expect(dataLossOf(reports, false, commands).restore).toBe("restore --delete-old-pvcs");
  // Its peer would ask it for ever whether it holds data.
  expect(planLoss(survey).map(({ annotations }) => annotations[WITHOUT])).toEqual([null, "m-1"]);
  expect(planLoss(survey)[1].findings).toContain("m-1: has other data");
  expect(dataLossOf(reports, false, commands).accept).toMatch(/lease l-1 [^&]*in-sync-without=m-1 /);
  expect(dataLossOf(reports.toSpliced(1, 1), false, commands).restore).toBe("restore");
});

test("a command that has waited in vain gives the best advice, and tells a script to follow it", () => {
  const error = new CliError("whitewater is not up");
  const advice = [{ reason: "Its disk is of another store.", commands: ["coracle replace-disk"] }, { commands: [] }];
  expect(withAdvice(error, advice)).toMatchObject({
    message:
      "whitewater is not up\nIts disk is of another store.\n  coracle replace-disk\nThen run this command again.",
    remedies: [{ action: "follow-status" }],
  });
  expect(withAdvice(error, [])).toBe(error);
});
