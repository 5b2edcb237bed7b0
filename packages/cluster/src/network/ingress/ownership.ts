/** Decides which Ingresses are served here, in which order, and which of them share an address. Pure. */
import type { Ingress, IngressClass } from "kubernetes-types/networking/v1.js";
import type { Stored } from "../../machinery/types.ts";

export const INGRESS_CONTROLLER = "coracle.dev/ingress";
const CLASS_ANNOTATION = "kubernetes.io/ingress.class";

/**
 * Returns all Ingresses except those whose class belongs to another controller. If a class does not exist, its
 * Ingresses are served too, so that manifests for other implementations work unchanged.
 */
export function ownIngresses(
  ingresses: readonly Stored<Ingress>[],
  classes: readonly Stored<IngressClass>[],
): Stored<Ingress>[] {
  const foreign = new Set(
    classes.filter(({ spec }) => spec?.controller !== INGRESS_CONTROLLER).map(({ metadata }) => metadata.name),
  );
  return ingresses.filter((ingress) => !foreign.has(classOf(ingress) ?? "")).sort(byAge);
}

const classOf = ({ metadata, spec }: Ingress): string | undefined =>
  spec?.ingressClassName ?? metadata?.annotations?.[CLASS_ANNOTATION];

const keyOf = ({ metadata }: Stored<Ingress>): string => `${metadata.namespace}/${metadata.name}`;

const byAge = (a: Stored<Ingress>, b: Stored<Ingress>): number =>
  a.metadata.creationTimestamp.localeCompare(b.metadata.creationTimestamp) || keyOf(a).localeCompare(keyOf(b));

/**
 * All Ingresses share one address and form the first group. The exception are Ingresses that only have a default
 * backend, if an older one already has the default backend of the shared address. Nobody could reach them there, so
 * each gets its own address, as with implementations that create a load balancer for each Ingress.
 */
export function groupByAddress(ingresses: readonly Stored<Ingress>[]): Stored<Ingress>[][] {
  const isCatchAll = ({ spec }: Ingress): boolean => spec?.defaultBackend !== undefined && !spec.rules?.length;
  const first = ingresses.find(({ spec }) => spec?.defaultBackend !== undefined);
  const alone = ingresses.filter((ingress) => isCatchAll(ingress) && ingress !== first);
  const shared = ingresses.filter((ingress) => !alone.includes(ingress));
  return shared.length > 0 ? [shared, ...alone.map((ingress) => [ingress])] : [];
}
