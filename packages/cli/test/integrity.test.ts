import { expect, it } from "vitest";
import { assess } from "../../base/src/integrity/assess.ts";
import { verificationText } from "../src/commands/verify.ts";
import { dataPodsOf } from "../src/connection/data-pods.ts";
import { dataLines, dataReason } from "../src/integrity/status.ts";
import { whyNotReady } from "../src/readiness/why-not-ready.ts";

const pod = (name, kind, { phase = "Running", volumes = [{ persistentVolumeClaim: {} }] } = {}) => ({
  metadata: { name, ownerReferences: [{ kind }] },
  spec: { volumes, containers: [{ ports: [{ name: "health", containerPort: 8080 }] }] },
  status: { phase },
});

it("a pending member counts as holding data, but a backup's pod, an evicted one and one without a PVC don't", () => {
  const pods = [
    pod("member", "StatefulSet", { phase: "Pending" }),
    pod("backup", "Job"),
    pod("evicted", "ReplicaSet", { phase: "Failed" }),
    pod("stateless", "ReplicaSet", { volumes: [] }),
  ];
  expect(dataPodsOf({ port: "health" }, pods)).toEqual([{ pod: pods[0], port: 8080 }]);
});

const scrubbed = { member: "a", repairs: 0, intactAgoMs: 200_000 };
const problem = { state: "damaged", file: "data.mdb", problem: "it is cut" };

it.each([
  ["Data: not scrubbed yet", [{ member: "a", repairs: 0 }]],
  ["Data: no member reports", [{ member: "a" }]],
  ["Data: 1 of 2 members scrubbed within 4 min, no damage found; no report from b", [scrubbed, { member: "b" }]],
  ["Data: a problem on 1 of 1 members\n  a is damaged: data.mdb: it is cut", [{ ...scrubbed, problem }]],
])("status says only what was checked: %j", (text, members) => {
  expect(dataLines(members).join("\n")).toBe(text);
});

it("a running member with damaged data is called damaged, and not just unready", () => {
  const running = { metadata: { name: "a-0" }, status: { containerStatuses: [{ state: { running: {} } }] } };
  const members = [{ member: "a-0", problem: { state: "damaged", file: "data.mdb" } }];
  expect(whyNotReady(running, dataReason(members, running))).toBe("is damaged: data.mdb");
});

it("verify and status promise no repair to a member that needs an operator", () => {
  const finding = { state: "damaged", detail: "it is cut" };
  const verified = (report) => verificationText(assess([{ name: "a", report, finding }]), "mezo");
  const stuck = { ...scrubbed, problem: { ...problem, remedy: "Restore it" } };
  expect(verified({ problem })).toContain("repairs itself");
  expect(verified(stuck)).toMatch(/different: a\.\na can't repair itself\. Restore it\.$/);
  expect(dataLines([stuck])).toContain("  a can't repair itself. Restore it.");
});
