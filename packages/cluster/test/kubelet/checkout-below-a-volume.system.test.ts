/** A checkout below /tmp must also work in a container that mounts a volume at /tmp, at both isolation levels. */
import { beforeEach, expect, it } from "vitest";
import { plainIsolation } from "../../src/kubelet/isolation/plain.ts";
import { planRoot } from "../../src/kubelet/isolation/root.ts";
import type { ContainerSpec } from "../../src/kubelet/isolation/types.ts";
import { tempDir } from "../temp-dir.ts";

let volume: string;
beforeEach(() => {
  volume = tempDir();
});

const spec = (): ContainerSpec => ({
  hostname: "pod",
  command: ["/tmp/checkout/bin/server", "--scratch=/tmp/x"],
  env: {},
  workingDir: "/",
  mounts: [{ hostPath: volume, mountPath: "/tmp", isReadOnly: false, isFile: false }],
  hostDirs: ["/tmp/checkout"],
  isRootReadOnly: false,
  hasTty: false,
});

it("planRoot mounts hostDirs below a volume's mountPath after that volume", () => {
  const { fstab } = planRoot(spec(), {
    stagingDir: "/stage",
    entries: [],
    inUserNamespace: false,
    hasPidNamespace: true,
  });
  const mountPoints = fstab.split("\n").map((line) => line.split(" ")[1]);
  expect(mountPoints.indexOf("/stage/root/tmp")).toBeGreaterThan(-1);
  expect(mountPoints.indexOf("/stage/root/tmp/checkout")).toBeGreaterThan(mountPoints.indexOf("/stage/root/tmp"));
});

it("plainIsolation rewrites arguments below a mountPath to the hostPath, except those in hostDirs", async () => {
  const { args } = await plainIsolation.launch(spec(), volume);
  expect(args).toContain("/tmp/checkout/bin/server");
  expect(args).toContain(`--scratch=${volume}/x`);
});
