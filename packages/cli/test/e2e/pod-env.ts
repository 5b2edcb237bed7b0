/** Changes a setting of a system by an admission policy, so that tests can use its manifests and commands unchanged. */
import type { Installation } from "./installation.ts";

/** Adds a variable to the first container of new pods with this `app` label. Resolves with a function that ends that. */
export const addPodEnv = (coracle: Installation, app: string, name: string, value: string) =>
  addToPods(coracle, app, "/spec/containers/0/env/-", { name, value });

/** The same for a container before all others, where a mesh puts its proxy. */
export const addSidecar = (coracle: Installation, app: string) =>
  addToPods(coracle, app, "/spec/containers/0", { name: "a-stranger", image: "registry.k8s.io/pause:3.10" });

async function addToPods(
  { ok }: Installation,
  app: string,
  path: string,
  value: object,
): Promise<() => Promise<unknown>> {
  const common = { apiVersion: "admissionregistration.k8s.io/v1", metadata: { name: app } };
  const expression = `[JSONPatch{op: "add", path: "${path}", value: ${JSON.stringify(value)}}]`;
  const spec = {
    matchConstraints: {
      objectSelector: { matchLabels: { app } },
      resourceRules: [{ apiGroups: [""], apiVersions: ["v1"], operations: ["CREATE"], resources: ["pods"] }],
    },
    mutations: [{ patchType: "JSONPatch", jsonPatch: { expression } }],
    reinvocationPolicy: "Never",
  };
  const items = [
    { ...common, kind: "MutatingAdmissionPolicy", spec },
    { ...common, kind: "MutatingAdmissionPolicyBinding", spec: { policyName: app } },
  ];
  const input = JSON.stringify({ apiVersion: "v1", kind: "List", items });
  await ok("kubectl create -f -", { input });
  return () => ok("kubectl delete -f -", { input });
}
