/** The Kubernetes kind Ingress: its validation, merge rules and columns in `kubectl get`. */

import type { LoadBalancerStatus } from "kubernetes-types/core/v1.js";
import type { Ingress } from "kubernetes-types/networking/v1.js";
import { atomic } from "../../merge-schema/merge-schema.ts";
import { ageColumn, column, firstThree, formatIngress, NONE, nameColumn, printer } from "../../print/columns.ts";
import type { Kind, WriteContext } from "../../resources/kind.ts";
import type { ApiObject, StoredObject } from "../../types.ts";
import { initStatus } from "../status.ts";
import { validateIngress } from "./validation.ts";

export const ingress: Kind = {
  apiVersion: "networking.k8s.io/v1",
  kind: "Ingress",
  plural: "ingresses",
  scope: "Namespaced",
  shortNames: ["ing"],
  subresources: ["status"],
  hasGeneration: true,
  mergeSchema: { spec: { fields: { defaultBackend: { fields: { resource: atomic } } } } },
  admit,
  prepare: initStatus({ loadBalancer: {} }),
  validate: validateIngress,
  warnings,
  printer: printer<Ingress>(
    nameColumn,
    column("Class", ({ spec }) => spec?.ingressClassName ?? NONE),
    column("Hosts", formatHosts),
    column("Address", ({ status }) => formatIngress(status?.loadBalancer as LoadBalancerStatus | undefined)),
    column("Ports", ({ spec }) => (spec?.tls?.length ? "80, 443" : "80")),
    ageColumn,
  ),
};

const IS_DEFAULT_ANNOTATION = "ingressclass.kubernetes.io/is-default-class";
/** The older way to name a class. */
const CLASS_ANNOTATION = "kubernetes.io/ingress.class";

/**
 * As kube-apiserver's DefaultIngressClass plug-in does, gives a new Ingress without a class the default class. If there
 * are several, it gets the newest.
 */
function admit(object: ApiObject, context: WriteContext, old?: ApiObject): void {
  if (old || object.spec?.ingressClassName || object.metadata?.annotations?.[CLASS_ANNOTATION] !== undefined) return;
  const [chosen] = context
    .list("ingressclasses.networking.k8s.io")
    .filter(({ metadata }) => metadata.annotations?.[IS_DEFAULT_ANNOTATION] === "true")
    .sort(newestFirst);
  if (chosen) object.spec = { ...object.spec, ingressClassName: chosen.metadata.name };
}

const newestFirst = ({ metadata: a }: StoredObject, { metadata: b }: StoredObject): number =>
  b.creationTimestamp.localeCompare(a.creationTimestamp) || a.name.localeCompare(b.name);

function warnings({ metadata }: ApiObject): string[] {
  return metadata?.annotations?.[CLASS_ANNOTATION] === undefined
    ? []
    : [`annotation ${JSON.stringify(CLASS_ANNOTATION)} is deprecated, please use 'spec.ingressClassName' instead`];
}

function formatHosts({ spec }: Ingress): string {
  const rules = spec?.rules ?? [];
  const hosts = rules.map(({ host }) => host ?? "").filter(Boolean);
  return hosts.length === 0 ? "*" : firstThree(hosts, rules.length);
}
