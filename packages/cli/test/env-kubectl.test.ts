import { chmodSync, mkdirSync, mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { afterAll, expect, it } from "vitest";
import { serverVersion } from "../../cluster/src/apiserver/version.ts";
import { KUBECTL_RELEASE, kubectlAdvice } from "../src/commands/env-kubectl.ts";

const dir = mkdtempSync(join(tmpdir(), "kubectl advice-"));
afterAll(() => rmSync(dir, { recursive: true }));

const put = (name: string): void => {
  mkdirSync(join(dir, "bin"), { recursive: true });
  writeFileSync(join(dir, "bin", name), "#!/bin/sh\n");
  chmodSync(join(dir, "bin", name), 0o755);
};

it("the recommended kubectl release is the embedded cluster's Kubernetes version", () =>
  expect(serverVersion.gitVersion).toBe(`${KUBECTL_RELEASE}+coracle`));

it("coracle env says how to install a missing kubectl, in lines that a shell ignores", () => {
  const linux = { path: "/none", platform: "linux", arch: "x64" };
  const lines = kubectlAdvice(dir, linux)?.split("\n") ?? [];
  expect(lines.every((line) => line.startsWith("#"))).toBe(true);
  expect(lines.join()).toContain(`/${KUBECTL_RELEASE}/bin/linux/amd64/kubectl`);
  expect(kubectlAdvice(dir, { ...linux, platform: "darwin", arch: "arm64" })).toContain("/bin/darwin/arm64/kubectl");
  put("brew");
  expect(kubectlAdvice(dir, linux)).toContain("brew install kubectl");
  put("kubectl");
  expect(kubectlAdvice(dir, linux)).toBeUndefined();
});
