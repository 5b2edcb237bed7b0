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

it("Coracle's own code below a volume's mount path is mounted after that volume", () => {
  const { fstab } = planRoot(spec(), { stage: "/stage", entries: [], inUserNamespace: false, hasPidNamespace: true });
  const places = fstab.split("\n").map((line) => line.split(" ")[1]);
  expect(places.indexOf("/stage/root/tmp")).toBeGreaterThan(-1);
  expect(places.indexOf("/stage/root/tmp/checkout")).toBeGreaterThan(places.indexOf("/stage/root/tmp"));
});

it("plain isolation translates a volume's paths, but not those of Coracle's own code below it", async () => {
  const { args } = await plainIsolation.launch(spec(), volume);
  expect(args).toContain("/tmp/checkout/bin/server");
  expect(args).toContain(`--scratch=${volume}/x`);
});
