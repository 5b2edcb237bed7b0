/** Finds the endpoints of the backends that Ingress rules name. Pure. */
import type { Service, ServicePort } from "kubernetes-types/core/v1.js";
import type { EndpointSlice } from "kubernetes-types/discovery/v1.js";
import type { IngressBackend } from "../proxy/ingress-table.ts";
import { affinityOf, backendsOf } from "../proxy/service-rows.ts";

/** The `namespace/service` part of a backend's id. */
export const serviceKey = (id: string): string => id.slice(0, id.lastIndexOf(":"));

/** Requests go directly to the endpoints. The Service's own address is not used, so the Service may be headless. */
export function resolveBackend(
  id: string,
  service: Service | undefined,
  slices: readonly EndpointSlice[],
): IngressBackend {
  const port = service && portOf(service, id.slice(id.lastIndexOf(":") + 1));
  if (!service || !port) return { id, endpoints: [], draining: [] };
  const affinitySeconds = affinityOf(service);
  return { id, ...backendsOf(service, port, slices), ...(affinitySeconds !== undefined && { affinitySeconds }) };
}

const portOf = ({ spec }: Service, reference: string): ServicePort | undefined =>
  (spec?.ports ?? []).find(
    ({ name, port, protocol = "TCP" }) => protocol === "TCP" && (name === reference || String(port) === reference),
  );
