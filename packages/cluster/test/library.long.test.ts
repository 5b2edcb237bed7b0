/** Tests the cluster as a library: the README's example, and several clusters in one process. */
import {
  existsSync,
  mkdirSync,
  mkdtempSync,
  readdirSync,
  readFileSync,
  renameSync,
  rmSync,
  writeFileSync,
} from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import type { Pod } from "kubernetes-types/core/v1.js";
import { afterEach, describe, expect, it, onTestFinished, vi } from "vitest";
import { type Cluster, type ClusterOptions, startCluster } from "../src/index.ts";

const read = (path: string): string => readFileSync(new URL(path, import.meta.url), "utf8");

/** Do not use the first free networks, which other tests take and release at the same time. */
const net = 100 + (process.pid % 50);
const clusters: Cluster[] = [];
const start = async (options: ClusterOptions = {}): Promise<Cluster> => {
  const cluster = await startCluster({ isolation: "plain", loopbackLoadBalancers: false, net, ...options });
  clusters.push(cluster);
  return cluster;
};
afterEach(async () => {
  await Promise.all(clusters.splice(0).map((cluster) => cluster.stop()));
});

describe("the example in the package comment", () => {
  it("is identical to test/example.ts, which is compiled", () => {
    const [, block = ""] = /```ts\n([\s\S]*?) \* ```/.exec(read("../src/index.ts")) ?? [];
    const [, compiled = ""] = /\n\n([\s\S]+)$/.exec(read("./example.ts")) ?? [];
    expect(block.replace(/^ \* ?/gm, "").trim()).toBe(compiled.trim());
  });

  it("runs without an error", async () => {
    const [home, dir] = [process.cwd(), mkdtempSync(join(tmpdir(), "coracle-example-"))];
    process.chdir(dir);
    try {
      await import("./example.ts");
      expect(readFileSync(join(dir, "kubeconfig"), "utf8")).toContain('current-context: "coracle"');
    } finally {
      process.chdir(home);
      rmSync(dir, { recursive: true });
    }
  });
});

const pod: Pod = {
  metadata: { name: "web", namespace: "default", labels: { app: "web" } },
  spec: {
    terminationGracePeriodSeconds: 0,
    containers: [
      {
        name: "main",
        image: "hashicorp/http-echo",
        args: ["-text=$(WHICH)"],
        readinessProbe: { tcpSocket: { port: 5678 }, periodSeconds: 1 },
      },
    ],
  },
};

const podOf = (which: string): Pod => {
  const [main] = pod.spec?.containers ?? [];
  return {
    ...pod,
    spec: { ...pod.spec, containers: [{ ...main, name: "main", env: [{ name: "WHICH", value: which }] }] },
  };
};

const claim = {
  metadata: { name: "data", namespace: "default" },
  spec: { accessModes: ["ReadWriteOnce"], resources: { requests: { storage: "1Mi" } } },
};

/** A pod that appends a line to a file in its volume each time it runs. */
const writer: Pod = {
  metadata: { name: "writer", namespace: "default" },
  spec: {
    terminationGracePeriodSeconds: 0,
    volumes: [{ name: "data", persistentVolumeClaim: { claimName: "data" } }],
    containers: [
      {
        name: "main",
        image: "busybox",
        command: ["sh", "-c", "echo run >> /data/log; exec sleep 1000"],
        volumeMounts: [{ name: "data", mountPath: "/data" }],
      },
    ],
  },
};

const addressOfWeb = ({ registry }: Cluster): string => registry.get("pods", "default", "web")?.status?.podIP ?? "";

async function addressOf(cluster: Cluster): Promise<string> {
  const { registry } = cluster;
  const ready = () => registry.get("pods", "default", "web")?.status?.containerStatuses?.[0]?.ready;
  await expect.poll(ready, { timeout: 20_000 }).toBe(true);
  return addressOfWeb(cluster);
}

const textAt = async (url: string): Promise<string> => await (await fetch(url)).text();

describe("several clusters in one process", () => {
  it("are isolated, and each survives the end of the others", async () => {
    const [one, two] = await Promise.all([start(), start()]);
    expect(one.url).not.toBe(two.url);
    const service = {
      metadata: { name: "web", namespace: "default" },
      spec: { selector: { app: "web" }, ports: [{ port: 5678 }] },
    };
    for (const [cluster, which] of [
      [one, "one"],
      [two, "two"],
    ] as const) {
      await cluster.registry.create("pods", podOf(which));
      await cluster.registry.create("services", service);
    }
    const [first, second] = await Promise.all([addressOf(one), addressOf(two)]);
    expect(await textAt(`http://${first}:5678/`)).toBe("one\n");
    await one.stop();
    await expect(fetch(`http://${first}:5678/`)).rejects.toThrow("fetch failed");
    expect(await textAt(`http://${second}:5678/`)).toBe("two\n");
    const ip = two.registry.get("services", "default", "web")?.spec?.clusterIP;
    await expect.poll(() => textAt(`http://${ip}:5678/`).catch(() => ""), { timeout: 10_000 }).toBe("two\n");
    expect(two.registry.list("pods").map(({ metadata }) => metadata.name)).toContain("web");
  });

  it("leave no folder, and may be stopped twice and before anything is ready", async () => {
    // Tests that run at the same time start their clusters in the usual temporary folder.
    const temporary = mkdtempSync(join(tmpdir(), "coracle-library-"));
    vi.stubEnv("TMPDIR", temporary);
    onTestFinished(() => {
      vi.unstubAllEnvs();
      rmSync(temporary, { recursive: true });
    });
    const cluster = await start();
    expect(readdirSync(temporary)).toHaveLength(1);
    await cluster.registry.create("pods", { ...pod, spec: { containers: [{ name: "main", image: "no/such:image" }] } });
    await Promise.all([cluster.stop(), cluster.stop()]);
    expect(readdirSync(temporary)).toEqual([]);
  });
});

describe("a cluster's folder", () => {
  const inFolder = async (run: (dir: string) => Promise<void>): Promise<void> => {
    const home = mkdtempSync(join(tmpdir(), "coracle-library-"));
    try {
      await run(join(home, "cluster"));
    } finally {
      await Promise.all(clusters.splice(0).map((cluster) => cluster.stop()));
      rmSync(home, { recursive: true });
    }
  };

  it("may be moved while the cluster is stopped", async () => {
    await inFolder(async (dir) => {
      const before = await start({ dir });
      await before.registry.create("persistentvolumeclaims", claim);
      await before.registry.create("pods", writer);
      await before.registry.create("pods", podOf("moved"));
      await addressOf(before);
      const isWriting = () => before.registry.get("pods", "default", "writer")?.status?.phase;
      await expect.poll(isWriting, { timeout: 20_000 }).toBe("Running");
      // The pod runs before its shell has written anything.
      const logIn = (folder: string, { registry }: Cluster): string => {
        const volume = registry.list("persistentvolumes")[0]?.metadata.name ?? "";
        const name = readdirSync(`${folder}/volumes`).find((each) => each.startsWith(volume)) ?? "";
        return readFileSync(`${folder}/volumes/${name}/log`, "utf8");
      };
      await expect.poll(() => logIn(dir, before)).toBe("run\n");
      await before.stop();
      renameSync(dir, `${dir}-elsewhere`);
      const after = await start({ dir: `${dir}-elsewhere` });
      await expect
        .poll(() => textAt(`http://${addressOfWeb(after)}:5678/`).catch(String), { timeout: 20_000 })
        .toBe("moved\n");
      await expect.poll(() => logIn(`${dir}-elsewhere`, after)).toBe("run\nrun\n");
      expect(existsSync(dir)).toBe(false);
    });
  });

  it("serves one cluster at a time", async () => {
    await inFolder(async (dir) => {
      await start({ dir });
      await expect(start({ dir })).rejects.toMatchObject({ message: expect.stringMatching(/another|used by|in use/) });
    });
  });

  it("whose network another cluster uses is refused with network-taken, and left unchanged", async () => {
    await inFolder(async (dir) => {
      const [node] = (await start()).registry.list("nodes");
      const taken = Number(node?.status?.addresses?.[0]?.address.split(".")[1]);
      mkdirSync(dir);
      writeFileSync(join(dir, "network.json"), JSON.stringify({ net: taken }));
      await expect(start({ dir })).rejects.toMatchObject({
        code: "network-taken",
        message: expect.stringContaining(`127.${taken}.0.0/16`),
      });
      expect(readdirSync(dir)).toEqual(["network.json"]);
    });
  });

  it.each(["{", '{"net":"ten"}', '{"net":300}', "null"])("with network.json %j is refused", async (text) => {
    await inFolder(async (dir) => {
      mkdirSync(dir);
      writeFileSync(join(dir, "network.json"), text);
      await expect(start({ dir })).rejects.toMatchObject({ code: "unreadable-state" });
    });
  });
});

it.each([
  [{ nodes: 0 }, "nodes must be"],
  [{ isolation: "docker" }, "isolation must be"],
  [{ colour: "blue" }, "no option colour"],
  [{ net: 300 }, "net must be"],
  [{ restartBackoffMs: "soon" }, "restartBackoffMs must be"],
  [{ images: { "acme/tool": { command: "/bin/tool" } } }, "images: acme/tool: command must be a list of texts"],
  [{ images: { "acme/tool": { args: [] } } }, "images: acme/tool: has no command"],
  [{ images: { "acme/tool": { command: [], comand: [] } } }, "has no setting comand"],
  [{ images: { "acme/tool": { command: [], executable: 1 } } }, "executable must be a name"],
  [{ images: { "acme/tool": null } }, "is not a program"],
])("the cluster option %j is refused", async (options, reason) => {
  const refusal = { code: "bad-option", message: expect.stringContaining(reason) };
  await expect(startCluster(options as unknown as ClusterOptions)).rejects.toMatchObject(refusal);
});
