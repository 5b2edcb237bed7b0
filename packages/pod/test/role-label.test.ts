import { type KubeClient, KubeError } from "@coracle/kube";
import { until } from "@coracle/testing";
import { expect, test } from "vitest";
import type { ElectionListener, Term } from "../src/election/types.ts";
import { keepRoleLabel } from "../src/role-label.ts";

function setup(failures = 0) {
  const written: unknown[] = [];
  let left = failures;
  const patch: KubeClient["patch"] = async (_resource, name, body) => {
    if (left-- > 0) throw new KubeError("unreachable", "away");
    written.push([name, body]);
    return body as never;
  };
  let listener: ElectionListener = () => undefined;
  const lead = (isLeading: boolean) => listener({ observed: undefined, term: isLeading ? ({} as Term) : undefined });
  const election = {
    subscribe(added: ElectionListener) {
      listener = added;
      lead(false);
      return () => undefined;
    },
  };
  const identity = { name: "pod-0", namespace: "blue" };
  const keeper = keepRoleLabel({ kube: { patch } as KubeClient, identity, election, leaderValue: "master" });
  const labels = () =>
    written.map((entry) => (entry as [string, { metadata: { labels: { role: unknown } } }])[1].metadata.labels.role);
  return { keeper, lead, labels, written };
}

test("the role label is cleared if stale, set when a term begins, and removed when it ends", async () => {
  const { keeper, lead, labels, written } = setup();
  await until(() => labels().length === 1, "cleared");
  lead(true);
  await until(() => labels().length === 2, "set");
  lead(true);
  lead(false);
  await until(() => labels().length === 3, "removed");
  expect(labels()).toEqual([null, "master", null]);
  expect(written[1]).toEqual(["pod-0", { metadata: { labels: { role: "master" } } }]);
  await keeper.stop();
  expect(labels()).toHaveLength(3);
});

test("a failed label update is retried with only the latest value", async () => {
  const { keeper, lead, labels } = setup(2);
  lead(true);
  await until(() => labels().includes("master"), "set");
  expect(labels()).toEqual(["master"]);
  await keeper.stop();
  expect(labels()).toEqual(["master", null]);
});

test.each([
  { leaderValue: "master", followerValue: "replica" },
  { word: "master", followerWord: "replica" }, // Former names
])("the role label is removed from a former leader's pod, and left on a new leader's (%j)", async (values) => {
  const written: [string, unknown][] = [];
  const patch = async (_: unknown, name: string, body: unknown) => {
    if (name === "pod-2") throw new KubeError("conflict", "it has changed");
    written.push([name, body]);
    return body;
  };
  const pods = ["pod-0", "pod-1", "pod-2"].map((name) => ({ metadata: { name, resourceVersion: `${name}'s` } }));
  const asked: unknown[] = [];
  const list = async (_: unknown, options: { labelSelector: string }) => {
    asked.push(options.labelSelector);
    return { items: pods };
  };
  const election = {
    subscribe(listener: ElectionListener) {
      listener({ observed: undefined, term: {} as Term });
      return () => undefined;
    },
  };
  const kube = { patch, list } as unknown as KubeClient;
  const options = { kube, identity: { name: "pod-0", namespace: "blue" }, election };
  const keeper = keepRoleLabel({ ...options, ...values, among: "app=x" });
  await until(() => written.length === 2, "both written");
  expect(asked).toEqual(["app=x,role=master"]);
  expect(written[1]).toEqual(["pod-1", { metadata: { resourceVersion: "pod-1's", labels: { role: "replica" } } }]);
  await keeper.stop();
});

test("an idle leader gets another label value, and the leaders of other groups keep theirs", async () => {
  const written: [string, unknown][] = [];
  const patch = async (_: unknown, name: string, body: { metadata: { labels: { role: unknown } } }) =>
    void written.push([name, body.metadata.labels.role]);
  const list = async () => ({ items: ["pod-1", "other-0"].map((name) => ({ metadata: { name } })) });
  let isIdle = true;
  const label = keepRoleLabel({
    kube: { patch, list } as unknown as KubeClient,
    identity: { name: "pod-0", namespace: "blue" },
    election: {
      subscribe(listener) {
        listener({ observed: undefined, term: {} as Term });
        return () => undefined;
      },
    },
    leaderValue: "master",
    among: "app=x",
    isInGroup: (pod) => pod.startsWith("pod-"),
    idle: { value: "idle", isIdle: () => isIdle },
  });
  await until(() => written.length === 2, "idle");
  isIdle = false;
  label.refresh();
  await until(() => written.length === 4, "master");
  await label.stop();
  expect(written.map((entry) => entry.join(" ").trim())).toEqual([
    "pod-0 idle",
    "pod-1",
    "pod-0 master",
    "pod-1",
    "pod-0",
  ]);
});
