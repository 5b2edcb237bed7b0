/** Sets the Available condition of each APIService: whether the server behind its Service answers. */
import type { EndpointSlice } from "kubernetes-types/discovery/v1.js";
import type { ApiRegistry } from "../../machinery/api-registry.ts";
import type { ApiObject } from "../../machinery/types.ts";
import type { Controller, ControllerContext } from "../harness/controller.ts";
import { type Watch, watch, watchSelf } from "../harness/watch.ts";
import { writeConditions } from "../harness/writes.ts";

const RESOURCE = "apiservices.apiregistration.k8s.io";
const SLICES = "endpointslices.discovery.k8s.io";
const NAME_LABEL = "kubernetes.io/service-name";

const recheckMs = { available: 30_000, unavailable: 2_000 };

export function apiServiceController({ registry, clock, options }: ControllerContext): Controller {
  return {
    name: "apiservice-availability-controller",
    watches: [watchSelf(RESOURCE), watchBackend("services", nameOf), watchBackend(SLICES, serviceOfSlice)],
    async reconcile({ name }) {
      const api = registry.get(RESOURCE, "", name);
      if (!api?.spec.service) return undefined;
      const problem = problemOf(registry, api.spec.service) ?? (await discoveryFailureOf(name, options.discoverApi));
      const condition = { type: "Available", status: problem ? "False" : "True", ...(problem ?? passed) };
      await writeConditions({ registry, clock }, RESOURCE, api, condition);
      return problem ? recheckMs.unavailable : recheckMs.available;
    },
  };
}

const passed = { reason: "Passed", message: "all checks passed" };

interface Problem {
  readonly reason: string;
  readonly message: string;
}

/** What is wrong with the Service itself, in the words of Kubernetes. */
function problemOf(registry: ApiRegistry, { namespace, name, port }: ApiObject): Problem | undefined {
  const service = registry.get("services", namespace, name);
  const serviceText = `service/${name} in ${JSON.stringify(namespace)}`;
  if (!service) return { reason: "ServiceNotFound", message: `${serviceText} is not present` };
  const servicePort = (service.spec?.ports ?? []).find((each) => each.port === port);
  if (!servicePort) return { reason: "ServicePortError", message: `${serviceText} is not listening on port ${port}` };
  const slices = registry.list(SLICES, { namespace, labels: { [NAME_LABEL]: name } });
  if (slices.some((slice) => hasReadyEndpoint(slice, servicePort.name ?? ""))) return undefined;
  const message = `endpointslices for ${serviceText} have no addresses with port name ${JSON.stringify(servicePort.name ?? "")}`;
  return { reason: "MissingEndpoints", message };
}

const hasReadyEndpoint = ({ endpoints, ports }: EndpointSlice, portName: string): boolean =>
  endpoints.some(({ conditions }) => conditions?.ready !== false) &&
  (ports ?? []).some(({ name }) => (name ?? "") === portName);

async function discoveryFailureOf(name: string, discover: ((name: string) => Promise<void>) | undefined) {
  try {
    await discover?.(name);
    return undefined;
  } catch (error) {
    return { reason: "FailedDiscoveryCheck", message: (error as Error).message };
  }
}

const nameOf = ({ metadata }: ApiObject): string | undefined => metadata?.name;
const serviceOfSlice = ({ metadata }: EndpointSlice): string | undefined => metadata?.labels?.[NAME_LABEL];

/** When a Service or one of its EndpointSlices changes, queues the APIServices that it backs. */
const watchBackend = <R extends "services" | typeof SLICES>(
  kind: R,
  serviceOf: (object: never) => string | undefined,
): Watch =>
  watch(kind, ({ object }, registry) => {
    const { namespace } = object.metadata;
    const name = serviceOf(object as never);
    return registry
      .list(RESOURCE)
      .filter(({ spec }) => spec.service?.namespace === namespace && spec.service?.name === name)
      .map(({ metadata }) => `/${metadata.name}`);
  });
