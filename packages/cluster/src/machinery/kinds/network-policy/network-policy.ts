/** The Kubernetes kind NetworkPolicy: its defaults, validation and columns in `kubectl get`. */
import type { NetworkPolicy } from "kubernetes-types/networking/v1.js";
import { defaultPortProtocols, items, setDefaults, specOf } from "../../defaulting.ts";
import { atomic } from "../../merge-schema/merge-schema.ts";
import { ageColumn, column, formatSelector, nameColumn, printer } from "../../print/columns.ts";
import type { Kind } from "../../resources/kind.ts";
import type { ApiObject } from "../../types.ts";
import { validateNetworkPolicy } from "./validation.ts";

export const networkPolicy: Kind = {
  apiVersion: "networking.k8s.io/v1",
  kind: "NetworkPolicy",
  plural: "networkpolicies",
  scope: "Namespaced",
  shortNames: ["netpol"],
  hasGeneration: true,
  mergeSchema: { spec: { fields: { podSelector: atomic } } },
  defaults,
  validate: validateNetworkPolicy,
  printer: printer<NetworkPolicy>(
    nameColumn,
    column("Pod-Selector", ({ spec }) => formatSelector(spec?.podSelector)),
    ageColumn,
  ),
};

function defaults(policy: ApiObject): void {
  const spec = setDefaults(specOf(policy), { podSelector: {} });
  const types = items(spec.egress).length > 0 ? ["Ingress", "Egress"] : ["Ingress"];
  if (!spec.policyTypes?.length) spec.policyTypes = types;
  for (const rule of [...items(spec.ingress), ...items(spec.egress)]) defaultPortProtocols(rule.ports);
}
