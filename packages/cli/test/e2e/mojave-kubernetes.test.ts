/** Runs the commands of Mojave's Kubernetes guide with the real kubectl, word for word and in the guide's order. */
import { join } from "node:path";
import { poll, program, root } from "@coracle/testing";
import { afterAll, beforeAll, describe, expect, it } from "vitest";
import { guide } from "./guide.ts";
import { forgetfulDns, type Installation, install } from "./installation.ts";

const kubectl = program("kubectl");
const STARTED_MS = 300_000;

let coracle: Installation;
beforeAll(async () => {
  coracle = await install(forgetfulDns);
  await coracle.ok("coracle cluster start", { timeoutMs: STARTED_MS });
}, STARTED_MS);
afterAll(() => coracle?.remove());

const cwd = join(root, "systems", "mojave");
const { rows } = guide(
  () => coracle,
  () => cwd,
);
const type = (lines: string) => coracle.ok(`set -e\n${lines}`, { cwd });
const ready = () =>
  type("kubectl rollout status statefulset/mojave-sequencer-deployment -n 1sixtech --timeout=90s >&2");

const POD = /mojave-sequencer-deployment-\d/;
const heightsIn = (log: string) => [...log.matchAll(/"msg":"block".*?"height":"(\d+)"/g)].map(([, height]) => +height);

describe.runIf(kubectl)("the guide's commands", () => {
  rows("apply", [
    { line: "kubectl apply -f k8s/namespace.yaml", shows: [/namespace\/1sixtech created/] },
    { line: "kubectl apply -f k8s/secret.sequencer.yaml", shows: [/secret\/sequencer-secrets created/] },
    { line: "kubectl apply -f k8s/rbac.sequencer.yaml", shows: [/serviceaccount\/sequencer-sa created/] },
    { line: "kubectl apply -f k8s/service.sequencer.yaml", shows: [/service\/mojave-sequencer created/] },
    { line: "kubectl apply -f k8s/deploy.sequencer.yaml", shows: [/statefulset.apps\/mojave-sequencer-deployment c/] },
    { line: "kubectl apply -f k8s/deploy.node.yaml", shows: [/deployment.apps\/mojave-node-deployment created/] },
  ]);

  it("make every pod ready", ready, 100_000);

  rows("verify", [
    { line: "kubectl get sts mojave-sequencer-deployment -n 1sixtech", shows: [/mojave-sequencer-deployment +2\/2/] },
    { line: "kubectl get pods -n 1sixtech", shows: [/deployment-0 +1\/1 +Running/, /deployment-1 +1\/1 +Running/] },
    { line: "kubectl get svc mojave-sequencer -n 1sixtech", shows: [/18545\/TCP,30305\/TCP,30305\/UDP/] },
    { line: "kubectl get pvc -n 1sixtech", shows: [/sequencer-datadir-mojave-sequencer-deployment-0 +Bound .* 20Gi/] },
    { line: "kubectl get lease sequencer-leader -n 1sixtech -o yaml", shows: [/holderIdentity: mojave-sequencer-dep/] },
  ]);

  it("failover: another pod continues with the next block", async () => {
    const before = await type(`
      LEADER_POD=$(kubectl get lease sequencer-leader -n 1sixtech -o jsonpath='{.spec.holderIdentity}')
      echo "Current leader pod: $LEADER_POD"
      kubectl logs "$LEADER_POD" -c mojave-sequencer -n 1sixtech | tail -n 100
      kubectl delete pod "$LEADER_POD" -n 1sixtech`);
    const [leader = ""] = POD.exec(before) ?? [];
    expect(before).toContain(`pod "${leader}" deleted`);
    const after = await poll(
      () =>
        type(`
          NEW_LEADER_POD=$(kubectl get lease sequencer-leader -n 1sixtech -o jsonpath='{.spec.holderIdentity}')
          echo "New leader pod: $NEW_LEADER_POD"
          kubectl get pods -l app=mojave-sequencer -n 1sixtech
          kubectl logs "$NEW_LEADER_POD" -c mojave-sequencer -n 1sixtech | tail -n 100`),
      (output) => heightsIn(output).length > 1,
    );
    expect(after).toMatch(/^New leader pod: mojave-sequencer-deployment-\d$/m);
    expect(after).not.toContain(`New leader pod: ${leader}`);
    const [old, next] = [heightsIn(before), heightsIn(after)];
    expect(old.length).toBeGreaterThan(0);
    // The old leader may have made a few more blocks after its log was read.
    expect(next[0]).toBeGreaterThan(old.at(-1) as number);
    expect(next).toEqual(next.map((_, n) => (next[0] as number) + n));
  });

  it("setup: bash k8s/setup.sh deletes the namespace and deploys again", async () => {
    const output = await type("bash k8s/setup.sh");
    expect(output).toMatch(/namespace "1sixtech" deleted[\s\S]*statefulset.apps\/mojave-sequencer-deployment created/);
  });

  rows("clean-up", [
    // The script does not apply deploy.node.yaml, so kubectl does not find its objects.
    {
      line: "kubectl delete -f k8s/",
      shows: [/namespace "1sixtech" deleted/, /"mojave-node-deployment" not found/],
      code: 1,
    },
    { line: "kubectl delete pvc -l app=mojave-sequencer -n 1sixtech", shows: [/No resources found/] },
    { line: "kubectl get namespace 1sixtech", shows: [/namespaces "1sixtech" not found/], code: 1 },
  ]);
});
