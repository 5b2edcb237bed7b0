/** What the list asks of kubectl. The programs that it runs in pods are those of the test image agnhost. */
import { execFile, spawn } from "node:child_process";
import { once } from "node:events";
import { mkdtemp, rm, writeFile } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { eventually, program } from "@coracle/testing";
import { afterAll, beforeAll, describe, expect, it } from "vitest";
import { podSpec, replicationController, running } from "./objects.ts";
import { hasContainers, kubeconfig, namespace, unique, useServer } from "./server.ts";

useServer("auto");

const kubectl = program("kubectl") ?? "kubectl";
let folder = "";
let config = "";

beforeAll(async () => {
  folder = await mkdtemp(join(tmpdir(), "coracle-walk-"));
  config = join(folder, "kubeconfig");
  await writeFile(config, kubeconfig());
});
afterAll(() => rm(folder, { recursive: true, force: true }));

/** Runs kubectl, and returns what it printed. Rejects if its exit code is not one of `codes`. */
async function run(space: string, args: readonly string[], codes: readonly number[] = [0]): Promise<string> {
  const options = { env: { ...process.env, KUBECONFIG: config }, timeout: 60_000 };
  return await new Promise((resolve, reject) =>
    execFile(kubectl, ["-n", space, ...args], options, (error, out, err) => {
      const code = error === null ? 0 : Number(error.code ?? 1);
      codes.includes(code) ? resolve(out) : reject(new Error(`kubectl ${args.join(" ")}: ${code}: ${out}${err}`));
    }),
  );
}

async function file(object: object): Promise<string> {
  const path = join(folder, `${unique("object")}.json`);
  await writeFile(path, JSON.stringify(object));
  return path;
}

const agnhost = (...args: string[]) => podSpec({ image: "registry.k8s.io/e2e-test-images/agnhost:2.53", args });
const controller = (name: string, replicas: number) => ({
  apiVersion: "v1",
  kind: "ReplicationController",
  ...replicationController(name, replicas, {}, agnhost("netexec", "--http-port=6379")),
});

describe.skipIf(!hasContainers || !program("kubectl"))("Kubectl", () => {
  it("Kubectl, check version v1, cluster info, and version", async () => {
    expect((await run("default", ["api-versions"])).split("\n")).toContain("v1");
    expect(await run("default", ["cluster-info"])).toMatch(/Kubernetes control plane.*is running at/);
    const { clientVersion, serverVersion } = JSON.parse(await run("default", ["version", "-o", "json"]));
    for (const version of [clientVersion, serverVersion])
      expect(Object.keys(version)).toEqual(expect.arrayContaining(["major", "minor", "gitCommit"]));
  });
  it("Kubectl, describe pod or rc", async () => {
    const space = await namespace();
    await run(space, ["create", "-f", await file(controller("primary", 1))]);
    const [pod] = await running(space, "primary", 1);
    expect(await run(space, ["describe", "pod", pod?.metadata.name])).toMatch(
      /Name:[\s\S]*Namespace:[\s\S]*Node:[\s\S]*Labels:[\s\S]*app=primary[\s\S]*Status:\s+Running[\s\S]*IP:[\s\S]*Controlled By:\s+ReplicationController\/primary[\s\S]*Image:[\s\S]*State:\s+Running[\s\S]*QoS Class:\s+BestEffort/,
    );
    expect(await run(space, ["describe", "rc", "primary"])).toMatch(
      /Selector:\s+app=primary[\s\S]*Replicas:\s+1 current \/ 1 desired[\s\S]*Pods Status:\s+1 Running/,
    );
    await run(space, ["expose", "rc", "primary", "--port=6379"]);
    expect(await run(space, ["describe", "service", "primary"])).toMatch(
      /Type:\s+ClusterIP[\s\S]*IP:[\s\S]*TargetPort:\s+6379\/TCP[\s\S]*Endpoints:\s+127\./,
    );
    const node = (await run(space, ["get", "nodes", "-o", "name"])).split("\n")[0] ?? "";
    expect(await run(space, ["describe", node])).toMatch(
      /Conditions:[\s\S]*Ready[\s\S]*Capacity:[\s\S]*cpu[\s\S]*Kubelet Version/,
    );
    expect(await run(space, ["describe", "namespace", space])).toMatch(/Status:\s+Active/);
  });
  it("Kubectl, diff Deployment", async () => {
    const space = await namespace();
    const deployment = (image: string) => ({
      apiVersion: "apps/v1",
      kind: "Deployment",
      metadata: { name: "httpd" },
      spec: {
        selector: { matchLabels: { app: "httpd" } },
        template: { metadata: { labels: { app: "httpd" } }, spec: { containers: [{ name: "httpd", image }] } },
      },
    });
    await run(space, ["create", "-f", await file(deployment("httpd:2.4"))]);
    expect(await run(space, ["diff", "-f", await file(deployment("busybox:1.36"))], [1])).toMatch(
      /^\+.*busybox:1\.36$/m,
    );
  });
  it("Kubectl, create service, replication controller", async () => {
    const space = await namespace();
    await run(space, ["create", "-f", await file(controller("primary", 1))]);
    await run(space, ["expose", "rc", "primary", "--name=rm2", "--port=1234", "--target-port=6379"]);
    await run(space, ["expose", "service", "rm2", "--name=rm3", "--port=2345", "--target-port=6379"]);
    const ports = [
      "get",
      "services",
      "rm2",
      "rm3",
      "-o",
      "jsonpath={.items[*].spec.ports[*].port} {.items[*].spec.ports[*].targetPort}",
    ];
    expect(await run(space, ports)).toBe("1234 2345 6379 6379");
  });
  it("Kubectl, label update, and patch to annotate", async () => {
    const space = await namespace();
    await run(space, ["create", "-f", await file(controller("primary", 1))]);
    const [pod] = await running(space, "primary", 1);
    const name = pod?.metadata.name;
    await run(space, ["label", "pods", name, "testing-label=testing-label-value"]);
    expect(await run(space, ["get", "pod", name, "-L", "testing-label"])).toContain("testing-label-value");
    await run(space, ["label", "pods", name, "testing-label-"]);
    expect(await run(space, ["get", "pod", name, "-L", "testing-label"])).not.toContain("testing-label-value");
    await run(space, ["patch", "pod", name, "-p", '{"metadata":{"annotations":{"x":"y"}}}']);
    expect(await run(space, ["get", "pod", name, "-o", "jsonpath={.metadata.annotations.x}"])).toBe("y");
  });
  it("Kubectl, run pod, replace, and server-side dry-run Pod", async () => {
    const space = await namespace();
    const image = () => run(space, ["get", "pod", "web", "-o", "jsonpath={.spec.containers[0].image}"]);
    await run(space, ["run", "web", "--restart=Never", "--image=httpd:2.4", "--pod-running-timeout=2m0s"]);
    expect(await image()).toBe("httpd:2.4");
    const change = '{"spec":{"containers":[{"name":"web","image":"busybox:1.36"}]}}';
    await run(space, ["patch", "pod", "web", "-p", change, "--dry-run=server"]);
    expect(await image()).toBe("httpd:2.4");
    const pod = JSON.parse(await run(space, ["get", "pod", "web", "-o", "json"]));
    pod.spec.containers[0].image = "busybox:1.36";
    await run(space, ["replace", "-f", await file(pod)]);
    expect(await image()).toBe("busybox:1.36");
  });
  it("Kubectl, replication controller, and scale replication controller", async () => {
    const space = await namespace();
    await run(space, ["create", "-f", await file(controller("demo", 2))]);
    await running(space, "demo", 2);
    for (const replicas of [1, 2]) {
      await run(space, ["scale", "rc", "demo", `--replicas=${replicas}`, "--timeout=5m"]);
      await running(space, "demo", replicas);
    }
    await run(space, ["delete", "rc", "demo"]);
    await running(space, "demo", 0);
  });
  it("Kubectl, logs", async () => {
    const space = await namespace();
    const command = ["sh", "-c", "for i in 1 2 3 4 5; do echo line $i; done; sleep 1000"];
    await run(space, ["run", "talks", "--image=busybox:1.36", "--", ...command]);
    await eventually(
      () => run(space, ["logs", "talks"], [0, 1]),
      (text) => text.includes("line 5"),
    );
    expect(await run(space, ["logs", "talks", "--tail=1"])).toBe("line 5\n");
    expect(await run(space, ["logs", "talks", "--limit-bytes=1"])).toBe("l");
    expect(await run(space, ["logs", "talks", "--tail=1", "--timestamps"])).toMatch(
      /^\d{4}-\d\d-\d\dT[\d:.]+Z line 5\n$/,
    );
    expect((await run(space, ["logs", "talks", "--since=24h"])).split("\n")).toHaveLength(6);
    await eventually(
      () => run(space, ["logs", "talks", "--since=1s"]),
      (text) => text === "",
    );
  });
  it.each([
    ["port zero", ["--port=0"]],
    ["socket", ["--unix-socket"]],
  ])("Kubectl, proxy %s", async (_, options) => {
    const socket = join(folder, "proxy.sock");
    const args = options[0] === "--unix-socket" ? [`--unix-socket=${socket}`] : options;
    const child = spawn(kubectl, ["proxy", ...args], { env: { ...process.env, KUBECONFIG: config } });
    try {
      const [said] = await once(child.stdout, "data");
      const port = /127\.0\.0\.1:(\d+)/.exec(String(said))?.[1];
      const curl = port ? [`http://127.0.0.1:${port}/api/`] : ["--unix-socket", socket, "http://localhost/api/"];
      const text = await new Promise<string>((resolve) =>
        execFile("curl", ["-s", ...curl], (_error, out) => resolve(out)),
      );
      expect(JSON.parse(text).versions).toContain("v1");
    } finally {
      child.kill();
    }
  });
});
