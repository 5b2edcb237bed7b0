import { expect, it } from "vitest";
import { mainContainerName, mainContainerStatus } from "../src/index.ts";

it.each([
  [["stranger", "kvstore"], "", "kvstore"],
  [["ethereum-sidecar", "mezo-node"], "absent", "mezo-node"],
  [["kvstore", "shop"], "shop", "shop"],
  [["linkerd-proxy", "redis", "exporter"], "", "redis"],
])("of %j, with the default container %j, the main one is %s", (names, annotated, expected) => {
  const containers = names.map((name) => ({ name }));
  const pod = {
    metadata: { annotations: { "kubectl.kubernetes.io/default-container": annotated } },
    spec: { containers },
    status: { containerStatuses: containers as never },
  };
  expect([mainContainerName(pod), mainContainerStatus(pod)?.name]).toEqual([expected, expected]);
});
