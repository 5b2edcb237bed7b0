/** The cluster inside somebody else's program: whose errors end that program, and what is left when it ends. */
import { spawn } from "node:child_process";
import { once } from "node:events";
import { mkdtempSync, readdirSync, rmSync, writeFileSync } from "node:fs";
import { type AddressInfo, createServer, type Socket } from "node:net";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { text } from "node:stream/consumers";
import { expect, it, onTestFinished } from "vitest";

const library = new URL("../dist/index.js", import.meta.url).href;

/** Runs `body` in a program that has started `cluster`. The program has its own folder for temporary files. */
function runHost(body: string) {
  const home = mkdtempSync(join(tmpdir(), "coracle-host-"));
  const temporary = mkdtempSync(join(home, "tmp-"));
  const source = `
    import { startCluster } from ${JSON.stringify(library)};
    const cluster = await startCluster({ isolation: "plain", loopbackLoadBalancers: false });
    ${body}`;
  const program = join(home, "host.mjs");
  writeFileSync(program, source);
  const child = spawn(process.execPath, [program], {
    env: { ...process.env, TMPDIR: temporary },
    detached: true,
  });
  const ended = Promise.all([once(child, "exit"), text(child.stdout), text(child.stderr)]).then(
    ([[code], stdout, stderr]) => ({ code, stdout, stderr }),
  );
  const files = () => readdirSync(temporary);
  onTestFinished(async () => {
    child.kill("SIGKILL");
    await expect.poll(files).toEqual([]);
    rmSync(home, { recursive: true });
  });
  return { pid: child.pid!, ended, files };
}

it.each(["SIGINT", "SIGKILL"])(
  "%s to the host program ends the pods of a temporary cluster, and removes its folder",
  async (signal) => {
    const server = createServer().listen(0, "127.0.0.1");
    onTestFinished(() => void server.close());
    await once(server, "listening");
    // The pod ignores TERM, and holds a connection to this test for as long as it runs.
    const program = `process.on("SIGTERM", () => {}); net.connect(${(server.address() as AddressInfo).port}, "127.0.0.1")`;
    const container = { name: "app", image: "node:22", command: ["env", "NODE_OPTIONS=", "node", "-e", program] };
    const pod = { metadata: { name: "app", namespace: "default" }, spec: { containers: [container] } };
    const host = runHost(`await cluster.registry.create("pods", ${JSON.stringify(pod)});`);
    const [connection] = (await once(server, "connection")) as [Socket];
    expect(host.files()).toHaveLength(1);
    process.kill(-host.pid, signal); // the whole group, as a terminal does
    await once(connection.resume(), "close");
    await expect.poll(host.files).toEqual([]);
  },
);

it("an error in a component of the cluster is logged, and the host program continues", async () => {
  // Without this folder, the cluster can't write the file that tells pods about a policy.
  const { code, stdout, stderr } = await runHost(`
    const { readdirSync, rmSync } = await import("node:fs");
    rmSync(process.env.TMPDIR + "/" + readdirSync(process.env.TMPDIR)[0] + "/live/policies", { recursive: true });
    const { error } = console;
    const logged = new Promise((resolve) => (console.error = (...words) => resolve(error(...words))));
    const policy = { metadata: { name: "deny", namespace: "default" }, spec: { podSelector: {} } };
    await cluster.registry.create("networkpolicies.networking.k8s.io", policy);
    await logged;
    console.log((await cluster.registry.create("namespaces", { metadata: { name: "later" } })).metadata.name);
    await cluster.stop();`).ended;
  expect(stderr).toMatch(/a part of the cluster failed.*ENOENT/);
  expect({ code, stdout }).toEqual({ code: 0, stdout: "later\n" });
});

it.each([
  ["a timer", "setTimeout(fail);"],
  ["a promise", "Promise.resolve().then(fail);"],
  [
    "a listener of the registry",
    `cluster.registry.subscribe("namespaces", ({ object }) => object.metadata.name === "later" && fail());
    await cluster.registry.create("namespaces", { metadata: { name: "later" } });`,
  ],
])("the host program's own error in %s still ends it", async (_, body) => {
  const { code, stderr } = await runHost(`const fail = () => { throw new Error("mine"); }; ${body}`).ended;
  expect(stderr).toContain("Error: mine");
  expect(code).toBe(1);
});
