/**
 * Creates what every namespace needs: its `default` service account, and a config map with the cluster's root
 * certificates.
 */

import type { Controller, ControllerContext } from "../harness/controller.ts";
import { isDeleting } from "../harness/owners.ts";
import { type ObjectKey, type Watch, watch } from "../harness/watch.ts";
import { createOrUpdate } from "../harness/writes.ts";

const watchNamespaces = (name: string): Watch =>
  watch("namespaces", ({ type, object }) => (type === "DELETED" ? [] : [`${object.metadata.name}/${name}`]));

/** Only reacts if the object of that name is removed or changed. */
const watchNamed = (resource: "serviceaccounts" | "configmaps", name: string): Watch =>
  watch(resource, ({ type, object }) =>
    type !== "ADDED" && object.metadata.name === name ? [`${object.metadata.namespace}/${name}`] : [],
  );

const isNamespaceActive = ({ registry }: ControllerContext, namespace: string) => {
  const object = registry.get("namespaces", "", namespace);
  return object !== undefined && !isDeleting(object);
};

export function serviceAccountController(context: ControllerContext): Controller {
  const { registry } = context;

  async function reconcile({ namespace, name }: ObjectKey): Promise<undefined> {
    if (!isNamespaceActive(context, namespace) || registry.get("serviceaccounts", namespace, name)) return undefined;
    const metadata = { name, namespace };
    await registry.create("serviceaccounts", { apiVersion: "v1", kind: "ServiceAccount", metadata });
    return undefined;
  }

  return {
    name: "service-account-controller",
    watches: [watchNamespaces("default"), watchNamed("serviceaccounts", "default")],
    reconcile,
  };
}

const ROOT_CERTIFICATES = "kube-root-ca.crt";

export function rootCertificatesController(context: ControllerContext): Controller {
  const { registry, caPem } = context;
  const data = { "ca.crt": caPem };
  const description =
    "Contains a CA bundle that can be used to verify the kube-apiserver when using internal endpoints such as the internal service IP or kubernetes.default.svc. No other usage is guaranteed across distributions of Kubernetes clusters.";

  async function reconcile({ namespace, name }: ObjectKey): Promise<undefined> {
    if (!isNamespaceActive(context, namespace)) return undefined;
    const metadata = { name, namespace, annotations: { "kubernetes.io/description": description } };
    await createOrUpdate(registry, "configmaps", { apiVersion: "v1", kind: "ConfigMap", metadata }, { data });
    return undefined;
  }

  return {
    name: "root-ca-certificate-publisher",
    watches: [watchNamespaces(ROOT_CERTIFICATES), watchNamed("configmaps", ROOT_CERTIFICATES)],
    reconcile,
  };
}
