/**
 * Publishes the ConfigMap `extension-apiserver-authentication` in kube-system, and a Role for reading it. It tells
 * aggregated API servers how to authenticate the requests that this server proxies to them.
 */
import { ignoreAlreadyExists } from "../../machinery/errors.ts";
import type { Registry } from "../../machinery/types.ts";
import type { Pki } from "../pki/pki.ts";
import { identityNames } from "./identity.ts";

const NAMESPACE = "kube-system";
const NAME = "extension-apiserver-authentication";
const READERS = `${NAME}-reader`;

const settings = ({ caPem, frontProxy }: Pki): Record<string, string> => ({
  "client-ca-file": caPem,
  "requestheader-client-ca-file": frontProxy.caPem,
  "requestheader-allowed-names": JSON.stringify([frontProxy.name]),
  "requestheader-username-headers": JSON.stringify([identityNames.user]),
  "requestheader-uid-headers": JSON.stringify([identityNames.uid]),
  "requestheader-group-headers": JSON.stringify([identityNames.group]),
  "requestheader-extra-headers-prefix": JSON.stringify([identityNames.extraPrefix]),
});

/** Writes both as soon as kube-system exists. Returns the stop function. */
export function publishFrontProxy(registry: Registry, pki: Pki, report: (error: unknown) => void): () => void {
  let isStopped = false;
  const stop = registry.subscribe("namespaces", ({ type, object }) => {
    if (type === "ADDED" && object.metadata.name === NAMESPACE)
      publish(registry, settings(pki)).catch((error) => !isStopped && report(error));
  });
  return () => {
    isStopped = true;
    stop();
  };
}

async function publish(registry: Registry, data: Record<string, string>): Promise<void> {
  const rules = [
    { apiGroups: [""], resources: ["configmaps"], resourceNames: [NAME], verbs: ["get", "list", "watch"] },
  ];
  const labels = { "kubernetes.io/bootstrapping": "rbac-defaults" };
  await registry
    .create("roles.rbac.authorization.k8s.io", {
      metadata: { name: READERS, namespace: NAMESPACE, labels },
      rules,
    })
    .catch(ignoreAlreadyExists);
  await registry
    .create("configmaps", { metadata: { name: NAME, namespace: NAMESPACE }, data })
    .catch(ignoreAlreadyExists);
  await registry.modify("configmaps", NAMESPACE, NAME, (draft) => {
    draft.data = { ...draft.data, ...data };
  });
}
