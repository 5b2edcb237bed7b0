/** `whitewater discover` says why it has no answer. */
import { existsSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { tempDir } from "@coracle/testing";
import { afterEach, beforeEach, expect, it, vi } from "vitest";
import { type DiscoverOptions, printPeers } from "../src/cli/discover.ts";

const dir = tempDir(beforeEach, afterEach);
const [file, write] = [join(dir, "peers.json"), join(dir, "out.json")];
const discover = (options: Partial<DiscoverOptions>) =>
  printPeers({ namespace: "default", wait: "1", port: "8090", ...options }, true);
afterEach(() => vi.unstubAllEnvs());

it.each([
  ['{"peers":["a:1" "b:2"]}', "no valid JSON at line 1, column 17"],
  ['{"peers":["a:70000"]}', '"a:70000" is not host:port'],
])("names the mistake in %s, and writes no empty list", async (text, mistake) => {
  writeFileSync(file, text);
  await expect(discover({ file, write })).rejects.toThrow(`${file}: ${mistake}`);
  expect(existsSync(write)).toBe(false);
});

it("names a file that is missing", async () => {
  await expect(discover({ file })).rejects.toThrow(`${file}: ENOENT`);
});

it("says why it can't ask the Kubernetes API", async () => {
  writeFileSync(file, "clusters: [");
  vi.stubEnv("KUBERNETES_SERVICE_HOST", undefined);
  vi.stubEnv("KUBECONFIG", file);
  await expect(discover({ selector: "app=whitewater" })).rejects.toThrow("The last error from the Kubernetes API: ");
});
