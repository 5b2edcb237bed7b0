import assert from "node:assert/strict";
import { readdir, rm } from "node:fs/promises";
import { join } from "node:path";
import { pathToFileURL } from "node:url";
import type { Cluster, Registry } from "@coracle/cluster";
import { poll, until } from "@coracle/testing";
import type { Sample } from "../sample.ts";
import type { Site } from "../site.ts";

const NAMESPACE = "shop";
/** A cluster keeps its network for good. Others take the first free one from 10 on, so they don't get this one. */
const NET = 247;
/** Each start makes the rest of the folder anew, from the programs and paths of its machine. */
const STORED = ["network.json", "pki", "state", "volumes"];

const named = (name: string) => ({ metadata: { name, namespace: NAMESPACE } });

async function startCluster(site: Site): Promise<Cluster> {
  const url = pathToFileURL(join(site.checkout, "packages/cluster/dist/index.js")).href;
  const library: typeof import("@coracle/cluster") = await import(url);
  const cluster = await library.startCluster({ dir: site.path("cluster"), net: NET });
  site.defer(() => cluster.stop());
  return cluster;
}

/** Runs a shell script in a pod, in the volume's folder. It must succeed. */
async function runOnVolume(registry: Registry, script: string): Promise<void> {
  const command = ["sh", "-c", script];
  const volumeMounts = [{ name: "data", mountPath: "/data" }];
  await registry.create("pods", {
    ...named("shell"),
    spec: {
      restartPolicy: "Never",
      containers: [{ name: "shell", image: "busybox", command, workingDir: "/data", volumeMounts }],
      volumes: [{ name: "data", persistentVolumeClaim: { claimName: "data" } }],
    },
  });
  const pod = () => registry.get("pods", NAMESPACE, "shell");
  const status = await poll(
    () => pod()?.status,
    (status) => status?.phase === "Succeeded" || status?.phase === "Failed",
  );
  assert.equal(status?.phase, "Succeeded", `${script} has failed on the volume.`);
  await registry.delete("pods", NAMESPACE, "shell");
  await until(() => pod() === undefined);
}

/** The embedded cluster's own folder, with objects and a volume. */
export const cluster: Pick<Sample, "write" | "read"> = {
  async write(site) {
    const { registry, stop } = await startCluster(site);
    await registry.create("namespaces", { metadata: { name: NAMESPACE } });
    await registry.create("configmaps", { ...named("settings"), data: { colour: "blue" } });
    await registry.create("secrets", { ...named("login"), data: { password: btoa("test password") } });
    await registry.create("services", { ...named("web"), spec: { ports: [{ port: 8080 }] } });
    await registry.create("persistentvolumeclaims", {
      ...named("data"),
      spec: { accessModes: ["ReadWriteOnce"], resources: { requests: { storage: "1Mi" } } },
    });
    await until(() => registry.get("serviceaccounts", NAMESPACE, "default"));
    await runOnVolume(registry, "echo kept > file");
    await until(async () => (await readdir(site.path("cluster/pods"))).length === 0, "the pod's folder to go");
    await stop();
    for (const name of await readdir(site.path("cluster")))
      if (!STORED.includes(name)) await rm(site.path("cluster", name), { recursive: true });
  },

  async read(site) {
    const { registry } = await startCluster(site);
    const settings = registry.get("configmaps", NAMESPACE, "settings");
    const content = {
      settings: { uid: settings?.metadata.uid, data: settings?.data },
      login: registry.get("secrets", NAMESPACE, "login")?.data,
      address: registry.get("services", NAMESPACE, "web")?.spec?.clusterIP,
      volume: registry.get("persistentvolumeclaims", NAMESPACE, "data")?.spec?.volumeName,
    };
    await runOnVolume(registry, 'test "$(cat file)" = kept');
    return content;
  },
};
