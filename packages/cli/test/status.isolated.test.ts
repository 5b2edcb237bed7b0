/** In a process of its own, because the command joins the cluster's network. */
import { writeFile } from "node:fs/promises";
import { join } from "node:path";
import { startCluster } from "@coracle/cluster";
import { identityOf } from "@coracle/cluster/identity";
import { resources } from "@coracle/kube";
import { expect, it, onTestFinished } from "vitest";
import { status } from "../src/commands/status.ts";
import { connect } from "../src/connection/connect.ts";
import { inject } from "../src/faults/faults.ts";
import { coracleHome } from "../src/home.ts";
import { tempDir } from "./temp-dir.ts";

it("coracle status says why a pod is pending, and which faults are in force", async () => {
  const home = coracleHome({ CORACLE_HOME: tempDir() });
  const cluster = await startCluster();
  onTestFinished(() => cluster.stop());
  await writeFile(home.kubeconfig, cluster.kubeconfig);
  await writeFile(home.daemonFile, JSON.stringify({ identity: identityOf(process.pid) }));
  const kube = await connect({ home });
  onTestFinished(() => kube.close());

  const spec = { nodeSelector: { disk: "none" }, containers: [{ name: "main", image: "none" }] };
  const pod = { apiVersion: "v1", kind: "Pod", metadata: { name: "picky" }, spec };
  const manifest = join(home.dir, "pod.yaml");
  await writeFile(manifest, JSON.stringify(pod));
  await kube.create(resources.pods, pod, { namespace: "default" });
  await inject(kube, "no-web", { kind: "dns-error", names: ["web"] });

  const shown = async () => {
    let text = "";
    await status({ home, options: {}, output: { result: (_, format) => (text = format()) } }, [manifest]);
    return text;
  };
  await expect.poll(shown).toMatch(/Not ready\n {2}picky waits for a node: .*selector/);
  expect(await shown()).toContain("Faults in force\n  no-web: everybody");
});
