/**
 * The example in the package's README. It is compiled here, and `library.long.test.ts` runs it and checks that both are the
 * same.
 */
import { writeFile } from "node:fs/promises";
import { startCluster } from "../src/index.ts";

const cluster = await startCluster();
await writeFile("kubeconfig", cluster.kubeconfig); // kubectl --kubeconfig kubeconfig get nodes
await cluster.registry.create("namespaces", { metadata: { name: "demo" } });
await cluster.stop();
