/** Tests the kubelet's small parts one by one. */
import { readdirSync, readFileSync, readlinkSync, symlinkSync } from "node:fs";
import { createServer as createHttp2 } from "node:http2";
import type { AddressInfo } from "node:net";
import { join } from "node:path";
import { beforeEach, describe, expect, it } from "vitest";
import { fieldValue, resourceValue } from "../../src/kubelet/downward-api.ts";
import { valueIn } from "../../src/kubelet/env/env-file.ts";
import { serviceVariables } from "../../src/kubelet/env/services.ts";
import { expand } from "../../src/kubelet/expand.ts";
import { parseImage } from "../../src/kubelet/images/reference.ts";
import { commandLine, resolveImage } from "../../src/kubelet/images/resolve.ts";
import { hostTree, resolveInRoot } from "../../src/kubelet/isolation/host-tree.ts";
import { mapPaths } from "../../src/kubelet/isolation/plain.ts";
import { watchLimits } from "../../src/kubelet/limits.ts";
import { hostsFile, resolvConf } from "../../src/kubelet/pod/etc-files.ts";
import { memoryLimitIn } from "../../src/kubelet/pod/memory-limit.ts";
import { PodAddressPool } from "../../src/kubelet/pod-addresses.ts";
import { runProbe } from "../../src/kubelet/probes/run-probe.ts";
import { msOf } from "../../src/kubelet/programs/stress.ts";
import { quote } from "../../src/kubelet/shell-quote.ts";
import { writeAtomically } from "../../src/kubelet/volumes/atomic-writer.ts";
import { containerMounts } from "../../src/kubelet/volumes/mounts.ts";
import { resolveBelow, safeRelativePath } from "../../src/kubelet/volumes/paths.ts";
import { project } from "../../src/kubelet/volumes/projections.ts";
import { addressPlan } from "../../src/network/addresses.ts";
import { tempDir } from "../temp-dir.ts";

const plan = addressPlan(77);

it.each([
  ["$(A)", "1"],
  ["x$(A)-$(B)y", "x1-$(B)y"],
  ["$$(A)", "$(A)"],
  ["$$$(A)", "$1"],
  ["$(toString)", "$(toString)"],
  ["$A $ x$", "$A $ x$"],
])("variable expansion turns %s into %s", (text, expected) => expect(expand(text, { A: "1" })).toBe(expected));

it.each([
  ["90", 90_000],
  ["2m", 120_000],
  ["99d", 2 ** 31 - 1],
])("stress parses the timeout %s", (time, ms) => expect(msOf(time)).toBe(ms));

describe("an env file", () => {
  const text = "# first\n\n  A='1'  # one\nMULTI='x\ny=2'\r\nEMPTY= 'z'\nLAST=''";
  it.each([
    ["A", "1"],
    ["MULTI", "x\ny=2"],
    ["EMPTY", ""],
    ["LAST", ""],
    ["y", undefined],
  ])("yields the value of %s", (key, expected) => expect(valueIn(text, key)).toBe(expected));

  it.each([
    ["A=1", "line 1: NAME='value'"],
    ["A='1'\nB ='2'", "line 2: no name"],
    ["='2'", "line 1: no name"],
    ["M='x\ny'\nA='1'2", "line 3: unexpected content"],
    ["A='1", "line 1: NAME='value'"],
    ["nothing", "line 1: NAME='value'"],
  ])("refuses %j", (wrong, expected) => expect(() => valueIn(wrong, "Z")).toThrow(expected));
});

describe("the downward API", () => {
  const pod = { metadata: { name: "p", labels: { b: "2", "a/x": '1"' } }, spec: { nodeName: "n", containers: [] } };
  const addresses = { podIP: "127.77.16.1", hostIP: "127.77.1.1" };
  it.each([
    ["metadata.name", "p"],
    ["metadata.labels['a/x']", '1"'],
    ["metadata.labels", 'a/x="1\\""\nb="2"'],
    ["metadata.annotations['none']", ""],
    ["spec.nodeName", "n"],
    ["spec.serviceAccountName", "default"],
    ["status.podIPs", "127.77.16.1"],
    ["status.hostIP", "127.77.1.1"],
  ])("reads %s", (path, expected) => expect(fieldValue(pod, path, addresses)).toBe(expected));

  it("refuses unsupported field paths", () =>
    expect(() => fieldValue(pod, "spec.constructor", addresses)).toThrow("unsupported fieldPath"));

  const node = { cpu: "4", memory: "8Gi" };
  it.each([
    ["limits.cpu", undefined, "1"],
    ["limits.cpu", "1m", "250"],
    ["requests.memory", "1Mi", "64"],
    ["limits.memory", "1Gi", "8"],
    ["requests.ephemeral-storage", undefined, "0"],
  ])("gives the resource %s in units of the divisor %s", (resource, divisor, expected) => {
    const container = { name: "c", resources: { limits: { cpu: "250m" }, requests: { memory: "64Mi" } } };
    expect(resourceValue(container, { resource, ...(divisor && { divisor }) }, node)).toBe(expected);
  });
});

it("Services are described in environment variables, except headless ones", () => {
  const spec = {
    clusterIP: "127.77.128.1",
    ports: [
      { name: "http", port: 80 },
      { name: "dns", port: 53, protocol: "UDP" },
    ],
  };
  const headless = { metadata: { name: "none" }, spec: { clusterIP: "None", ports: [{ port: 1 }] } };
  expect(serviceVariables([headless])).toEqual({});
  expect(serviceVariables([{ metadata: { name: "my-web" }, spec }, headless])).toMatchObject({
    MY_WEB_SERVICE_HOST: "127.77.128.1",
    MY_WEB_SERVICE_PORT: "80",
    MY_WEB_SERVICE_PORT_DNS: "53",
    MY_WEB_PORT: "tcp://127.77.128.1:80",
    MY_WEB_PORT_53_UDP: "udp://127.77.128.1:53",
    MY_WEB_PORT_53_UDP_PROTO: "udp",
  });
});

describe("image resolution", () => {
  const kvstore = { command: ["kvstore"], args: ["server"], pathDirs: ["/opt/kvstore/bin"] };
  const table = {
    system: (name: string) => (name === "kvstore" ? kvstore : undefined),
    extra: { "acme/tool:2": { command: ["tool"] } },
  };
  const options = { table, applets: "/applets", programs: "/programs", hostPath: process.env.PATH ?? "" };

  it.each([
    ["coracle/kvstore:1.0", "kvstore"],
    ["ghcr.io:443/acme/coracle/kvstore@sha256:".concat("0".repeat(64)), "kvstore"],
    ["yourregistry/kvstore", "kvstore"],
    ["acme/tool:2", "tool"],
  ])("maps %s to its program", (image, command) =>
    expect(resolveImage(image, options).program.command).toEqual([command]),
  );

  it("puts the program's folder first on PATH", () => {
    expect(resolveImage("coracle/kvstore", options).path).toMatch(/^\/opt\/kvstore\/bin:.*:\/applets$/);
  });

  it("says how to configure an unknown image, and refuses an invalid reference", () => {
    expect(() => resolveImage("acme/tool:3", options)).toThrow(/`images` in the cluster's config file/);
    expect(() => resolveImage("Bad Image", options)).toThrow("invalid reference format");
  });

  it("does not mistake a registry's port for a tag", () => {
    expect(parseImage("localhost:5000/a/b:v1")).toEqual({
      repository: "localhost:5000/a/b",
      name: "b",
      qualifiedName: "a/b",
      tag: "v1",
    });
  });

  it.each([
    [{}, ["kvstore", "server"]],
    [{ args: ["status"] }, ["kvstore", "status"]],
    [{ command: ["sh"] }, ["sh"]],
    [{ command: ["sh"], args: ["-c"] }, ["sh", "-c"]],
  ])("combines %j with the image's entry point", (container, expected) => {
    expect(commandLine({ name: "c", ...container }, kvstore)).toEqual(expected);
  });
});

describe("plain isolation's path mapping", () => {
  const mount = (mountPath: string, hostPath: string) => ({ mountPath, hostPath, isReadOnly: false, isFile: false });
  const mounts = [mount("/data", "/v/data"), mount("/data/deep", "/v/deep"), mount("/mnt/.x", "/v/x")];
  it.each([
    ["/data", "/v/data"],
    ["/data/", "/v/data/"],
    ["/data/a.log", "/v/data/a.log"],
    ["/data/deep/a", "/v/deep/a"],
    ["--dir=/data", "--dir=/v/data"],
    ["cat /data/a && ls '/mnt/.x'", "cat /v/data/a && ls '/v/x'"],
    ["/database /var/data x/data /data-old", "/database /var/data x/data /data-old"],
    ["file:///data/x http://data", "file:///v/data/x http://data"],
    ["ls /data.", "ls /v/data."],
    ["PATH=/bin:/data", "PATH=/bin:/v/data"],
  ])("turns %s into %s", (text, expected) => expect(mapPaths(text, mounts)).toBe(expected));
});

it.each(["", "a b", "it's", "$(rm -rf)", "a\nb", "`x`", "\\"])(
  "the word %j survives quoting for a POSIX shell",
  async (word) => {
    const { execFileSync } = await import("node:child_process");
    expect(execFileSync("/bin/sh", ["-c", `printf %s ${quote(word)}`], { encoding: "utf8" })).toBe(word);
  },
);

describe("a container's private root file system", () => {
  it("puts an overlay over a host folder, unless there are mounts inside", () => {
    const entries = hostTree([
      { path: "/", type: "ext4" },
      { path: "/usr/local/share", type: "nfs4" },
    ]);
    const typeOf = (wanted: string) => entries.find(({ path }) => path === wanted)?.type;
    expect(typeOf("/etc")).toBe("overlay");
    expect([typeOf("/usr"), typeOf("/usr/local"), typeOf("/usr/bin")]).toEqual(["folder", "folder", "overlay"]);
    expect(entries.filter(({ path }) => path.startsWith("/tmp") || path.startsWith("/var"))).toEqual([]);
  });

  it("resolves paths through the host's symbolic links", () => {
    expect(resolveInRoot("/var/run/secrets/x")).toBe("/run/secrets/x");
    expect(resolveInRoot("/tmp/x/y")).toBe("/tmp/x/y");
    expect(resolveInRoot("/no/such/place")).toBe("/no/such/place");
  });
});

describe("pod setup", () => {
  const pod = { metadata: { name: "web-0", namespace: "shop" }, spec: { subdomain: "web", containers: [] } };

  it("writes resolv.conf by the DNS policy", () => {
    expect(resolvConf(pod, plan, "HOST")).toBe(
      "search shop.svc.cluster.local svc.cluster.local cluster.local\nnameserver 127.77.0.10\noptions ndots:5\n",
    );
    expect(resolvConf({ ...pod, spec: { ...pod.spec, dnsPolicy: "Default" } }, plan, "HOST")).toBe("HOST");
    const dnsConfig = { nameservers: ["1.1.1.1"], options: [{ name: "ndots", value: "2" }] };
    expect(resolvConf({ ...pod, spec: { ...pod.spec, dnsPolicy: "None", dnsConfig } }, plan, "HOST")).toBe(
      "nameserver 1.1.1.1\noptions ndots:2\n",
    );
  });

  it("resolves localhost to the pod's address", () => {
    const text = hostsFile(pod, "127.77.16.1", plan);
    expect(text).toContain("127.77.16.1\tlocalhost\n");
    expect(text).toContain("127.77.16.1\tweb-0.web.shop.svc.cluster.local\tweb-0\n");
  });

  it("gives each pod its own address, and reuses a pod's former one if it is free", () => {
    const addresses = new PodAddressPool({ ...plan.pods, size: 3 });
    const [first, second] = [addresses.take(), addresses.take()];
    expect(first).not.toBe(second);
    addresses.release(first);
    expect(addresses.take(first)).toBe(first);
    expect(addresses.take(first)).not.toBe(first);
    expect(() => addresses.take()).toThrow("no pod address is free");
  });
});

describe("volumes", () => {
  let folder: string;
  beforeEach(() => {
    folder = tempDir();
  });

  const files = (contents: Record<string, string>) =>
    new Map(Object.entries(contents).map(([path, content]) => [path, { content, mode: 0o640 }]));

  it("replaces a set of files atomically by swapping the ..data link", async () => {
    const place = join(folder, "v");
    expect(await writeAtomically(place, files({ a: "1", "sub/b": "2" }))).toBe(true);
    const before = readlinkSync(join(place, "..data"));
    expect(readlinkSync(join(place, "sub"))).toBe("..data/sub");
    expect(await writeAtomically(place, files({ a: "1", "sub/b": "2" }))).toBe(false);
    expect(await writeAtomically(place, files({ a: "3" }))).toBe(true);
    expect(readFileSync(join(place, "a"), "utf8")).toBe("3");
    const after = readlinkSync(join(place, "..data"));
    expect(after).not.toBe(before);
    expect(readdirSync(place).sort()).toEqual(["..data", after, "a"].sort());
  });

  it("shows files only once they are prepared, even after a crash", async () => {
    const place = join(folder, "v");
    await writeAtomically(place, files({ a: "1" }));
    const shown = () => readFileSync(join(place, "a"), "utf8");
    const crash = async () => {
      expect(shown()).toBe("1");
      symlinkSync("nowhere", join(place, "..data_tmp"));
      throw new TypeError("crash");
    };
    await expect(writeAtomically(place, files({ a: "2" }), crash)).rejects.toThrow("crash");
    expect(await writeAtomically(place, files({ a: "2" }))).toBe(true);
    expect([shown(), readdirSync(place).length]).toEqual(["2", 3]);
  });

  it.each(["..", "../x", "a/../../x", "/etc/passwd", "", "a\0b"])("refuses the path %j", (path) => {
    expect(() => safeRelativePath(path, "path")).toThrow("must be a relative path without '..'");
  });

  it("refuses a subPath whose symbolic link leads out of the volume", async () => {
    symlinkSync("/etc", join(folder, "out"));
    await expect(resolveBelow(folder, "out/passwd", "subPath")).rejects.toThrow("leads outside of the volume");
  });

  it("orders mounts so that inner ones come later, and refuses bad ones", async () => {
    const volumes = [{ name: "v", hostPath: folder, isFile: false, isReadOnly: true }];
    const mounts = (...paths: string[]) =>
      containerMounts({ name: "c", volumeMounts: paths.map((mountPath) => ({ name: "v", mountPath })) }, volumes, {});
    expect((await mounts("/a/b", "/a")).map(({ mountPath, isReadOnly }) => [mountPath, isReadOnly])).toEqual([
      ["/a", true],
      ["/a/b", true],
    ]);
    await expect(mounts("/a/../etc")).rejects.toThrow("invalid mount path");
    await expect(
      containerMounts({ name: "c", volumeMounts: [{ name: "w", mountPath: "/w" }] }, volumes, {}),
    ).rejects.toThrow("name w is not among the pod's volumes");
  });
});

it("the gRPC probe asks a server for its health", async () => {
  let status = 2;
  const server = createHttp2((_, response) => {
    response.setHeader("content-type", "application/grpc");
    response.end(Buffer.from([0, 0, 0, 0, 2, 8, status]));
  });
  await new Promise<void>((resolve) => server.listen(0, "127.0.0.1", resolve));
  const probe = { grpc: { port: (server.address() as AddressInfo).port, service: "x" }, timeoutSeconds: 30 };
  const target = { host: "127.0.0.1", container: { name: "c" }, exec: async () => ({ exitCode: 0, output: "" }) };
  expect(await runProbe(probe, target)).toEqual({
    ok: false,
    output: 'service unhealthy (responded with "NOT_SERVING")',
  });
  status = 1;
  expect(await runProbe(probe, target)).toEqual({ ok: true, output: "" });
  await new Promise((resolve) => server.close(resolve));
  expect((await runProbe(probe, target)).output).toContain("failed to connect");
});

it("a memory limit of 0 is no limit", () => {
  expect(memoryLimitIn({ resources: { limits: { memory: "0" } } })).toBeUndefined();
});

it.each([
  ["0", 0],
  ["1", 1],
])("an emptyDir with data and the sizeLimit %s causes %d evictions", async (sizeLimit, count) => {
  const evictions: string[] = [];
  const worker = {
    pod: { spec: { volumes: [{ name: "kubelet", emptyDir: { sizeLimit } }] } },
    // The folder of these tests serves as the volume.
    runtime: { folder: { volumes: join(import.meta.dirname, "..") } },
    evict: (message) => evictions.push(message),
  };
  const checksByDelay = new Map();
  const clock = { after: (ms, check) => checksByDelay.set(ms, check) };
  watchLimits(() => [worker], clock, { memoryCheckMs: 1, volumeCheckMs: 2 });
  await checksByDelay.get(2)();
  expect(evictions).toHaveLength(count);
});

it("a ConfigMap volume with an empty list of items has all keys", async () => {
  const sources = { configMap: () => ({ data: { a: "1", b: "2" } }) };
  const { files } = await project({ name: "v", configMap: { name: "c", items: [] } }, { pod: {}, sources });
  expect([...files.keys()]).toEqual(["a", "b"]);
});
