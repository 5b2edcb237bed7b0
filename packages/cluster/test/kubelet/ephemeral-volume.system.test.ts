import { join } from "node:path";
import { expect, it } from "vitest";
import type { VolumeContext } from "../../src/kubelet/volumes/types.ts";
import { mountVolumes } from "../../src/kubelet/volumes/volumes.ts";
import { tempDir } from "../temp-dir.ts";

it("an ephemeral volume mounts only a claim that its pod owns", async () => {
  const folder = tempDir();
  const mount = (owner: string) => {
    const ownerReferences = [{ apiVersion: "v1", kind: "Pod", name: "p", uid: owner, controller: true }];
    const sources = {
      claim: () => ({ metadata: { name: "p-data", ownerReferences }, spec: { volumeName: "pv" } }),
      volume: () => ({ metadata: { name: "pv" } }),
      pathOf: () => join(folder, "pv"),
      clusterDir: "/unused",
    };
    const pod = {
      metadata: { name: "p", uid: "1" },
      spec: { containers: [], volumes: [{ name: "data", ephemeral: {} }] },
    };
    return mountVolumes(folder, { pod, sources } as unknown as VolumeContext);
  };
  expect((await mount("1")).volumes).toMatchObject([{ name: "data", hostPath: join(folder, "pv") }]);
  await expect(mount("2")).rejects.toThrow("PVC p-data was not created for this pod (pod is not owner)");
});
