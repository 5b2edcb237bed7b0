/** Applies today's manifests over those of every release, as objects without pods. */
import { execFile, spawnSync } from "node:child_process";
import { existsSync, readFileSync } from "node:fs";
import { mkdir, writeFile } from "node:fs/promises";
import { join } from "node:path";
import { promisify } from "node:util";
import { startCluster } from "@coracle/cluster";
import { createClient, fromKubeconfig, resources } from "@coracle/kube";
import { memoryTmpdir, program, root, tempDir } from "@coracle/testing";
import { afterAll, beforeAll, describe, expect, it, vi } from "vitest";
import { applyAll } from "../src/apply/all.ts";
import {
  getCurrent,
  namespaceOf,
  objectsOf,
  ofKind,
  planDeployment,
  type SystemDeployment,
} from "../src/deployment/deployment.ts";
import { findSystem } from "../src/deployment/systems.ts";
import { podSpecOf } from "../src/doctor/pod-spec.ts";
import { withoutPublicPulls } from "../src/pull-policy.ts";
import { holdForNewGuard, withRolloutGuard } from "../src/rollout-guard.ts";

// biome-ignore lint/suspicious/noExplicitAny: objects of many kinds, looked at here and there
type Loose = any;

const run = promisify(execFile);
const guide = readFileSync(join(root, "docs/reference/upgrade-notes.md"), "utf8");
const commits = [...guide.matchAll(/^\| [^|]+ \| ([0-9a-f]{7,}) \|/gm)].map(([, commit]) => commit as string);
/** A shallow clone lacks the releases. */
const isInGit = (name: string) => spawnSync("git", ["cat-file", "-e", name], { cwd: root }).status === 0;

const dir = tempDir(beforeAll, afterAll, memoryTmpdir());
const kubeconfig = join(dir, "kubeconfig");
let cluster: Awaited<ReturnType<typeof startCluster>>;
let kube: ReturnType<typeof createClient>;
let namespaces = 0;

beforeAll(async () => {
  cluster = await startCluster({ dir: join(dir, "cluster"), loopbackLoadBalancers: false });
  for (const node of cluster.nodes.names) await cluster.nodes.stop(node);
  await writeFile(kubeconfig, cluster.kubeconfig);
  kube = createClient(await fromKubeconfig([kubeconfig]));
});
afterAll(async () => {
  kube.close();
  await cluster.stop();
});

/** Today's objects, in a namespace that does not exist yet. */
const plan = async (name: string, variant?: string) =>
  planDeployment(kube, await findSystem(name, variant), [], `n${namespaces++}`);

/** The objects that the release had in their place. Creates the namespace. */
async function released(commit: string, today: SystemDeployment): Promise<SystemDeployment> {
  const folder = join(dir, commit);
  if (!existsSync(folder)) {
    await mkdir(folder);
    await run("sh", ["-c", `git archive ${commit} 'systems/*/k8s/*' | tar -xC "$0"`, folder], { cwd: root });
  }
  await kube.create(resources.namespaces, { metadata: { name: namespaceOf(today) } });
  const { objects: _, ...system } = today.system;
  const manifests = join(folder, system.manifests.slice(system.manifests.lastIndexOf("systems/")));
  return planDeployment(kube, { ...system, manifests }, [], namespaceOf(today));
}

async function install(tool: string, deployment: SystemDeployment): Promise<void> {
  if (tool === "up") return applyAll(deployment, () => {});
  const flags = [`--kubeconfig=${kubeconfig}`, `--cache-dir=${dir}`, "--validate=false", "-n", namespaceOf(deployment)];
  const running = run("kubectl", [...tool.split(" "), ...flags, "-f", "-"]);
  running.child.stdin?.end(JSON.stringify({ apiVersion: "v1", kind: "List", items: objectsOf(deployment) }));
  await running;
}

const first = (deployment: SystemDeployment, kind: string): Loose => ofKind(deployment, kind)[0]?.object;
const stored = (deployment: SystemDeployment, items = deployment.items) =>
  Promise.all(items.map((item) => getCurrent<Loose>(deployment, item)));

/** A release's settings stay, since they can't be told from the operator's. So ConfigMaps and Secrets are left out. */
async function specsOf(deployment: SystemDeployment): Promise<unknown> {
  const specs = (await stored(deployment)).map(({ spec, rules, subjects }) => spec ?? rules ?? subjects);
  const text = JSON.stringify(specs).replaceAll(new RegExp(`\\b${namespaceOf(deployment)}\\b`, "g"), "NAMESPACE");
  await kube.delete(resources.namespaces, namespaceOf(deployment));
  return JSON.parse(text, (key, value) => (/^clusterIP|nodePort$|^volumeName$/i.test(key) ? undefined : value));
}

const AS_UP = "apply --server-side --field-manager=coracle";

describe.runIf(program("kubectl") && commits.every(isInGit))("upgrades", { timeout: 60_000 }, () => {
  describe.each([
    ["kvstore", undefined],
    ["whitewater", "dns-srv"],
    ["whitewater", "init-container"],
    ["whitewater", "kubernetes-api"],
    ["blockchain", undefined],
    ["mezo", undefined],
    ["mojave", undefined],
  ])("%s %s", (name, variant) => {
    let fresh: unknown;
    beforeAll(async () => {
      const today = await plan(name, variant);
      await install("up", today);
      fresh = await specsOf(today);
    });

    describe.each(commits.filter((commit) => isInGit(`${commit}:systems/${name}/k8s`)))("of %s", (commit) => {
      // The `up` of preview 1 left no annotation for kubectl's client-side apply.
      const isAnnotated = commit !== "5629885";
      it.each([
        ["apply", "up"],
        ["apply --server-side", "up"],
        ["create", "up"],
        [isAnnotated ? "up" : AS_UP, "up"],
        isAnnotated ? ["up", "apply"] : [AS_UP, AS_UP],
      ])("installed by %s and upgraded by %s equals a new installation", async (installer, upgrader) => {
        const today = await plan(name, variant);
        await install(installer, await released(commit, today));
        await install(upgrader, today);
        expect(await specsOf(today)).toEqual(fresh);
      });
    });
  });

  it("keep what the operator has added to the manifests, and replace the pods once", async () => {
    const today = await plan("kvstore");
    const old = await released("80ea65cd", today);
    first(old, "Secret").stringData = { password: "mine" };
    first(old, "ConfigMap").data.MIN_IN_SYNC = "3";
    first(old, "StatefulSet").spec.template.spec.nodeSelector = { disk: "fast" };
    await install("apply", old);
    await install("up", today);
    expect(await stored(today, ofKind(old, "Secret", "ConfigMap", "StatefulSet"))).toMatchObject([
      { data: { password: btoa("mine") } },
      { data: { MIN_IN_SYNC: "3" } },
      { metadata: { generation: 2 }, spec: { template: { spec: { nodeSelector: { disk: "fast" } } } } },
    ]);
  });

  it.each<[string, (spec: Loose) => unknown]>([
    ["an immutable field", (spec) => Object.assign(spec, { serviceName: "other" })],
    ["a wrong new probe", (spec) => Object.assign(spec.template.spec.containers[0].startupProbe.httpGet, { port: 0 })],
  ])("change nothing if the StatefulSet has %s", async (_, spoil) => {
    const today = await plan("kvstore");
    const old = await released("5629885", today);
    await install("apply", old);
    spoil(first(today, "StatefulSet").spec);
    const prepare = vi.fn();
    await expect(applyAll(today, () => {}, prepare)).rejects.toThrow(/statefulset\/kvstore would be refused/);
    expect(prepare).not.toHaveBeenCalled();
    const managers = (await stored(old)).flatMap(({ metadata }) => metadata.managedFields);
    expect(managers).not.toContainEqual(expect.objectContaining({ manager: "coracle" }));
  });
});

it.each([{ replicas: -1 }, { replicaz: 1 }])("a first installation with %j creates no namespace", async (mistake) => {
  const today = await plan("kvstore");
  Object.assign(first(today, "StatefulSet").spec, mistake);
  await expect(install("up", today)).rejects.toThrow(/would be refused: .*replica.*\nNothing was applied\./);
  await expect(kube.get(resources.namespaces, namespaceOf(today))).rejects.toMatchObject({ code: "not-found" });
});

it("the dry run passes a pod whose ServiceAccount is yet to be applied", async () => {
  const metadata = { name: "own", namespace: "kvstore" };
  const spec = { serviceAccountName: "own", containers: [{ name: "main", image: "none" }] };
  const added = [
    { apiVersion: "v1", kind: "ServiceAccount", metadata },
    { apiVersion: "v1", kind: "Pod", metadata, spec },
  ];
  const deployment = await planDeployment(kube, await findSystem("kvstore"), added, `n${namespaces++}`);
  await install("up", deployment);
  expect(await stored(deployment, ofKind(deployment, "Pod"))).toMatchObject([{ spec }]);
});

it.each(["kvstore", "whitewater", "blockchain", "mezo", "mojave"])(
  "%s pulls only Redis, or from a named registry",
  async (name) => {
    const today = await plan(name);
    first(today, "StatefulSet").spec.template.spec.containers[0].image = "registry.example/mine:1";
    const pulled = objectsOf(withoutPublicPulls(today))
      .flatMap((object) => podSpecOf(object) ?? [])
      .flatMap(({ initContainers = [], containers }) => [...initContainers, ...containers])
      .filter(({ image, imagePullPolicy }) => imagePullPolicy !== "Never" && !image?.startsWith("redis:"));
    expect(pulled.map(({ image }) => image)).toEqual(["registry.example/mine:1"]);
  },
);

it.each([
  ["kvstore", "kvstore"],
  ["whitewater", "whitewater"],
  ["mezo", "mezod"],
  ["mojave", "mojave-sequencer"],
])("the rollout guard of %s gets the members' namespace and registry", async (name, image) => {
  const today = await plan(name);
  for (const container of objectsOf(today).flatMap((object) => podSpecOf(object)?.containers ?? []))
    container.image = container.image?.replace(/^(.*\/)?/, "registry.example/").replace("mezo:", "mezod:");
  await install("up", await withRolloutGuard(today));
  const guard = await kube.get(resources.deployments, `${name}-guard`, { namespace: namespaceOf(today) });
  expect(guard.spec?.template.spec?.containers[0]?.image).toContain(`registry.example/${image}:`);
});

it.each([
  ["kvstore", "kvstore", { updateStrategy: { rollingUpdate: { partition: 1_000_000 } } }],
  ["mezo", "mezo-node-3", { minReadySeconds: 315_360_000 }],
])("the upgrade that brings the guard to a degraded %s holds its rollout", async (name, set, hold) => {
  const today = await plan(name);
  await install("up", today);
  const guarded = await withRolloutGuard(today);
  await applyAll(
    guarded,
    () => {},
    () => holdForNewGuard(guarded),
  );
  expect((await kube.get(resources.statefulSets, set, { namespace: namespaceOf(today) })).spec).toMatchObject(hold);
});
