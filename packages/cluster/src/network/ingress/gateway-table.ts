/** Computes the configuration of the gateway, the reverse proxy for Ingresses, from the cluster's objects. Pure. */
import type { Secret, Service, ServicePort } from "kubernetes-types/core/v1.js";
import type { EndpointSlice } from "kubernetes-types/discovery/v1.js";
import type { Ingress } from "kubernetes-types/networking/v1.js";
import type { Stored } from "../../machinery/types.ts";
import type { IngressBackend, IngressCertificate, IngressFrontend, IngressTable } from "../proxy/ingress-table.ts";
import { affinityOf, backendsOf } from "../proxy/service-rows.ts";
import { certificateOf, hostsOf, tlsEntries } from "./certificates.ts";
import { backendIds, mergeRoutes } from "./routes.ts";

export interface TableInputs {
  /** The Ingresses of each load-balancer address, oldest first. */
  readonly ingressesByAddress: ReadonlyMap<string, readonly Stored<Ingress>[]>;
  /** Finds a Service by `namespace/name`. */
  service(key: string): Service | undefined;
  slices(service: string): readonly EndpointSlice[];
  secret(key: string): Secret | undefined;
  /** Issues a certificate of the cluster's own authority, for hosts without a Secret. */
  fallback(hosts: readonly string[]): Omit<IngressCertificate, "names">;
  /** The address whose frontend is also served on 127.0.0.1. */
  readonly onLoopback: string | undefined;
}

export function ingressTable(inputs: TableInputs): IngressTable {
  const { ingressesByAddress, service, slices } = inputs;
  const all = [...ingressesByAddress.values()].flat();
  return {
    frontends: [...ingressesByAddress].map(([address, ingresses]) => frontendOf(address, ingresses, inputs)),
    backends: backendIds(all).map((id) => resolveBackend(id, service(serviceKey(id)), slices(serviceKey(id)))),
  };
}

function frontendOf(
  address: string,
  ingresses: readonly Ingress[],
  { secret, fallback, onLoopback }: TableInputs,
): IngressFrontend {
  const provided = tlsEntries(ingresses).flatMap(({ entry, secret: key }) => certificateOf(entry, secret(key)) ?? []);
  const hosts = hostsOf(ingresses);
  const isOnLoopback = address === onLoopback;
  const subjectAltNames = [...hosts, "localhost", address, ...(isOnLoopback ? ["127.0.0.1"] : [])];
  const fallbackCertificate = { names: uncoveredHosts(hosts, provided), ...fallback(subjectAltNames) };
  return { address, isOnLoopback, routes: mergeRoutes(ingresses), certificates: [...provided, fallbackCertificate] };
}

/** Hosts that no certificate covers. Never empty, since an empty list would mean any name. */
function uncoveredHosts(hosts: readonly string[], certificates: readonly IngressCertificate[]): string[] {
  const covered = new Set(certificates.flatMap(({ names }) => names));
  return ["localhost", ...hosts.filter((host) => !covered.has(host))];
}

/** The other objects on which the table depends, as `services/namespace/name` and `secrets/namespace/name`. */
export const dependencies = (ingresses: readonly Ingress[]): Set<string> =>
  new Set([
    ...backendIds(ingresses).map((id) => `services/${serviceKey(id)}`),
    ...tlsEntries(ingresses).map(({ secret }) => `secrets/${secret}`),
  ]);

/** The `namespace/service` part of a backend's id. */
const serviceKey = (id: string): string => id.slice(0, id.lastIndexOf(":"));

/** Requests go directly to the endpoints. The Service's own address is not used, so the Service may be headless. */
function resolveBackend(id: string, service: Service | undefined, slices: readonly EndpointSlice[]): IngressBackend {
  const port = service && portOf(service, id.slice(id.lastIndexOf(":") + 1));
  if (!service || !port) return { id, endpoints: [], draining: [] };
  const affinitySeconds = affinityOf(service);
  return { id, ...backendsOf(service, port, slices), ...(affinitySeconds !== undefined && { affinitySeconds }) };
}

const portOf = ({ spec }: Service, reference: string): ServicePort | undefined =>
  (spec?.ports ?? []).find(
    ({ name, port, protocol = "TCP" }) => protocol === "TCP" && (name === reference || String(port) === reference),
  );
