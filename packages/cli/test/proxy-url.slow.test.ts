import { once } from "node:events";
import { writeFile } from "node:fs/promises";
import { createServer } from "node:http";
import type { AddressInfo } from "node:net";
import { join } from "node:path";
import { tempDir } from "@coracle/testing";
import { afterEach, beforeEach, expect, it, onTestFinished, vi } from "vitest";
import { connect } from "../src/connection/connect.ts";
import { coracleHome } from "../src/home.ts";
import { resourceFinder } from "../src/objects/resources.ts";

const folder = tempDir(beforeEach, afterEach);

it("--context goes through the kubeconfig's proxy-url, and does not blame the cluster for the proxy's refusal", async () => {
  let isRefusing = false;
  const api = createServer((_, response) => response.end('{"via":"tunnel"}'));
  const proxy = createServer((_, response) => response.end('{"via":"no tunnel"}')).on("connect", (_, socket) => {
    if (isRefusing) return void socket.end("HTTP/1.1 502 Bad Gateway\r\n\r\n");
    socket.write("HTTP/1.1 200 OK\r\n\r\n");
    api.emit("connection", socket);
  });
  await once(proxy.listen(0, "127.0.0.1"), "listening");
  onTestFinished(() => {
    proxy.close();
    vi.unstubAllEnvs();
  });
  const url = `http://127.0.0.1:${(proxy.address() as AddressInfo).port}`;
  const file = join(folder, "config");
  const config = {
    clusters: [{ name: "c", cluster: { server: url, "proxy-url": url } }],
    users: [{ name: "u", user: { token: "t" } }],
    contexts: [{ name: "private", context: { cluster: "c", user: "u" } }],
  };
  await writeFile(file, JSON.stringify(config));
  vi.stubEnv("KUBECONFIG", file);
  using kube = await connect({ home: coracleHome(), context: "private" });
  expect(await kube.raw({ method: "GET", path: "/version" })).toEqual({ via: "tunnel" });
  isRefusing = true;
  await expect(resourceFinder(kube)({ apiVersion: "v1", kind: "Pod" })).rejects.toThrow(/^(?!This cluster).*502/);
});
