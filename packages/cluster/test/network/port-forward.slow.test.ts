/** The real kubectl forwards a local port that a load balancer has on 127.0.0.1. */
import { spawn } from "node:child_process";
import { once } from "node:events";
import { writeFile } from "node:fs/promises";
import { join } from "node:path";
import { freePort, poll, program } from "@coracle/testing";
import { expect, it, onTestFinished } from "vitest";
import { startCluster } from "../../src/index.ts";
import { tempDir } from "../temp-dir.ts";

const kubectl = program("kubectl");

it.runIf(kubectl)(
  "a port-forward takes a load balancer's port on 127.0.0.1, which the load balancer gets back afterwards",
  async () => {
    const cluster = await startCluster({ isolation: "plain" });
    onTestFinished(() => cluster.stop());
    const port = await freePort();
    for (const name of ["balanced", "named"])
      await cluster.registry.create("pods", {
        metadata: { name, namespace: "default", labels: { app: name } },
        spec: { containers: [{ name: "main", image: "http-echo", args: [`-text=${name}`, "-listen=:5678"] }] },
      });
    await cluster.registry.create("services", {
      metadata: { name: "web", namespace: "default" },
      spec: { type: "LoadBalancer", selector: { app: "balanced" }, ports: [{ port, targetPort: 5678 }] },
    });
    const ask = (address: string) =>
      fetch(`http://${address}`, { headers: { connection: "close" } }).then(
        async (response) => (await response.text()).trim(),
        () => "refused",
      );
    const answers = (address: () => string, text: string) =>
      poll(
        () => ask(address()),
        (answer) => answer === text,
        30_000,
      );
    const local = `127.0.0.1:${port}`;
    await answers(() => `${cluster.registry.get("pods", "default", "named")?.status?.podIP}:5678`, "named");
    await answers(() => local, "balanced");
    const kubeconfig = join(tempDir(), "kubeconfig");
    await writeFile(kubeconfig, cluster.kubeconfig);

    for (const overWebSocket of ["true", "false"]) {
      const forward = spawn(kubectl, ["--kubeconfig", kubeconfig, "port-forward", "named", `${port}:5678`], {
        env: { HOME: tempDir(), KUBECTL_PORT_FORWARD_WEBSOCKETS: overWebSocket },
      });
      onTestFinished(() => void forward.kill());
      const [firstOutput] = await Promise.race([once(forward.stdout, "data"), once(forward.stderr, "data")]);
      expect(String(firstOutput)).toContain(`Forwarding from ${local}`);
      expect(await ask(local)).toBe("named");
      forward.kill();
      await once(forward, "exit");
      await answers(() => local, "balanced");
    }
  },
  120_000,
);
