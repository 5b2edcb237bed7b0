import { expect, test } from "vitest";
import { podIdentity } from "../src/identity.ts";

test("a pod's identity is read from the environment variables that its manifest sets", () => {
  const env = { POD_NAME: "kvstore-2", POD_IP: "10.0.0.1", NAMESPACE: "kv", KUBERNETES_SERVICE_HOST: "x" };
  expect(podIdentity(env)).toMatchObject({
    name: "kvstore-2",
    namespace: "kv",
    ip: "10.0.0.1",
    ordinal: 2,
    set: "kvstore",
    inKubernetes: true,
  });
  expect(podIdentity({ ...env, POD_NAMESPACE: "other" }).namespace).toBe("other");
});

test("a pod's identity has defaults outside Kubernetes, and a new incarnation each time", () => {
  const here = podIdentity({ HOSTNAME: "laptop" });
  expect(here).toMatchObject({ name: "laptop", namespace: "default", ordinal: undefined, inKubernetes: false });
  expect(podIdentity({}).incarnation).not.toBe(here.incarnation);
});
