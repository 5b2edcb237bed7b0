/** The handlers of API discovery: `/api`, `/apis`, and the document of each group and version. */
import type { ApiCall, ApiContext } from "../context.ts";
import { notServed } from "../http/errors.ts";
import { sendBytes, sendJson } from "../http/respond.ts";
import type { ServedGroup } from "../served.ts";
import { aggregatedDiscovery, aggregatedMediaType, aggregatedVersion } from "./aggregated.ts";
import { servedGroups, withRemote } from "./catalogue.ts";
import { apiGroup, apiGroupList, apiResourceList, apiVersions } from "./legacy.ts";

const served = ({ registry, remoteApis }: ApiContext): readonly ServedGroup[] =>
  withRemote(servedGroups(registry.descriptors()), remoteApis.served());

/** Serves `/api`: the core group. */
export function serveCoreVersions(context: ApiContext, call: ApiCall): void {
  const isCore = ({ group }: ServedGroup) => group === "";
  if (!sendAggregated(context, call, isCore))
    sendJson(call.response, 200, apiVersions(call.request.headers.host ?? ""));
}

/** Serves `/apis`: all other groups. */
export function serveGroups(context: ApiContext, call: ApiCall): void {
  const isNamed = ({ group }: ServedGroup) => group !== "";
  if (!sendAggregated(context, call, isNamed)) sendJson(call.response, 200, apiGroupList(served(context)));
}

function sendAggregated(
  context: ApiContext,
  { request, response }: ApiCall,
  wanted: (group: ServedGroup) => boolean,
): boolean {
  const version = aggregatedVersion(request.headers.accept);
  if (version === undefined) return false;
  const document = aggregatedDiscovery(served(context).filter(wanted), version);
  sendBytes(response, 200, JSON.stringify(document), aggregatedMediaType(version));
  return true;
}

/** Serves `/apis/GROUP`. */
export function serveGroup(context: ApiContext, { response }: ApiCall, name: string): void {
  const group = served(context).find((candidate) => candidate.group === name);
  if (name === "" || group === undefined) throw notServed(name);
  sendJson(response, 200, apiGroup(group));
}

/** Serves `/api/v1` and `/apis/GROUP/VERSION`. An aggregated API server answers for its own version. */
export function serveVersion(
  context: ApiContext,
  call: ApiCall,
  group: string,
  version: string,
): Promise<void> | undefined {
  const remote = context.remoteApis.find(group, version);
  if (remote) return context.remoteApis.forward(call, remote);
  const found = served(context)
    .find((candidate) => candidate.group === group)
    ?.versions.find((candidate) => candidate.version === version);
  if (found === undefined) throw notServed(group);
  sendJson(call.response, 200, apiResourceList(group, found));
  return undefined;
}
