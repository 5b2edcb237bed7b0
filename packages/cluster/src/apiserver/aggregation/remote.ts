/**
 * The aggregation layer: APIs that other servers serve. Requests for the group and version of an APIService go to its
 * Service, with the identity of the user
 * (https://kubernetes.io/docs/tasks/extend-kubernetes/configure-aggregation-layer/).
 */
import { pipeline } from "node:stream/promises";
import { anySignal, withTimeout } from "@coracle/base/async";
import { StatusError } from "../../machinery/errors.ts";
import { parseJsonText } from "../../machinery/json-text.ts";
import type { ApiObject, Registry } from "../../machinery/types.ts";
import type { UserInfo } from "../auth/user.ts";
import type { ApiCall, RemoteApi, RemoteApis, UpgradeCall } from "../context.ts";
import { readBody } from "../http/body.ts";
import { proxyUpgrade, upgradeHeaders } from "../http/proxy-upgrade.ts";
import type { Pki } from "../pki/pki.ts";
import { framingOf, withoutHopByHopHeaders } from "../pods/proxy.ts";
import { unreachable } from "../pods/service-target.ts";
import { AggregatedApiClient } from "./client.ts";
import { describeResources } from "./describe.ts";
import { identityHeaders, withoutIdentity } from "./identity.ts";
import { RemoteDiscovery } from "./remote-discovery.ts";

const RESOURCE = "apiservices.apiregistration.k8s.io";
const DISCOVERY_TIMEOUT_MS = 5000;

/** The user name of this server's own requests. */
const aggregator: UserInfo = { username: "system:kube-aggregator", groups: ["system:masters"] };

export function openRemoteApis(registry: Registry, pki: Pki, stopping: AbortSignal): RemoteApis {
  const client = new AggregatedApiClient(registry, pki);
  const discovered = new RemoteDiscovery(registry, stopping);

  const isAvailable = ({ status }: RemoteApi): boolean =>
    status?.conditions?.some(({ type, status: value }: ApiObject) => type === "Available" && value === "True") ?? false;

  function requireAvailable(api: RemoteApi): void {
    if (!isAvailable(api))
      throw new StatusError("ServiceUnavailable", "the server is currently unable to handle the request");
  }

  async function upgrade({ request, socket, head, user }: UpgradeCall, api: RemoteApi): Promise<void> {
    requireAvailable(api);
    const target = client.targetOf(api);
    const passed = { ...withoutIdentity(withoutHopByHopHeaders(request.headers)), ...identityHeaders(user) };
    const headers = { ...passed, ...upgradeHeaders(request) };
    const outgoing = client.open(api, target, {
      method: request.method,
      path: request.url ?? "/",
      headers,
      signal: stopping,
    });
    await proxyUpgrade(outgoing, socket, head).catch((error) => {
      throw unreachable(error, target);
    });
  }

  async function forward({ request, response, user }: ApiCall, api: RemoteApi): Promise<void> {
    requireAvailable(api);
    const clientDisconnected = new AbortController();
    response.on("close", () => clientDisconnected.abort());
    const upstreamResponse = await client.request(api, {
      method: request.method,
      path: request.url ?? "/",
      headers: {
        ...withoutIdentity(withoutHopByHopHeaders(request.headers)),
        ...framingOf(request),
        ...identityHeaders(user),
      },
      signal: anySignal([clientDisconnected.signal, stopping]),
      body: request,
    });
    response.writeHead(upstreamResponse.statusCode ?? 502, withoutHopByHopHeaders(upstreamResponse.headers));
    response.flushHeaders(); // the first event of a watch may take a long time
    await pipeline(upstreamResponse, response).catch(() => response.destroy()); // the client or the server disconnected
    request.unpipe().resume(); // what the other server did not read would block the client's connection
  }

  async function discover(name: string): Promise<void> {
    const api = registry.get(RESOURCE, "", name);
    if (!api?.spec.service) return;
    const { group, version } = api.spec;
    const path = `/apis/${group}/${version}`;
    const signal = withTimeout(stopping, DISCOVERY_TIMEOUT_MS);
    const headers = { accept: "application/json", ...identityHeaders(aggregator) };
    const upstreamResponse = await client.request(api, { method: "GET", path, headers, signal });
    const body = await readBody(upstreamResponse);
    if (upstreamResponse.statusCode !== 200)
      throw new StatusError("ServiceUnavailable", `bad status from ${path}: ${upstreamResponse.statusCode}`);
    discovered.set(api, describeResources(group, version, parseJsonText(body)));
  }

  const remotes = () => registry.list(RESOURCE).filter(({ spec }) => spec.service);

  return {
    find(group, version) {
      const api = registry.get(RESOURCE, "", `${version}.${group}`);
      return api?.spec.service ? api : undefined;
    },
    isAvailable,
    forward,
    upgrade,
    discover,
    served: () =>
      remotes().map((api) => ({
        group: api.spec.group,
        version: api.spec.version,
        resources: discovered.of(api),
        isStale: !isAvailable(api),
      })),
  };
}
