/** Sorts the served resources into API groups and versions, in the order in which discovery lists them. Pure. */

import type { ResourceDescriptor } from "../../machinery/descriptor.ts";
import { keyOfResource } from "../../machinery/resources/resource-info.ts";
import { groupRank } from "../groups.ts";
import { findSubresource } from "../resources/subresources.ts";
import { virtualResources } from "../resources/virtual.ts";
import type { ServedGroup, ServedResource, ServedSubresource, ServedVersion } from "../served.ts";

const byName = (a: ResourceDescriptor, b: ResourceDescriptor): number => (a.plural < b.plural ? -1 : 1);

/** Everything that this server serves itself, sorted. */
export function servedGroups(descriptors: readonly ResourceDescriptor[]): ServedGroup[] {
  const groups = new Map<string, Map<string, ResourceDescriptor[]>>();
  for (const resource of [...descriptors, ...virtualResources]) {
    const versions = groups.get(resource.group) ?? new Map<string, ResourceDescriptor[]>();
    groups.set(resource.group, versions);
    versions.set(resource.version, [...(versions.get(resource.version) ?? []), resource]);
  }
  const sorted = [...groups].sort(([a], [b]) => groupRank(a) - groupRank(b));
  return sorted.map(([group, versions]) => ({
    group,
    versions: [...versions]
      .map(([version, resources]) => ({ version, resources: resources.sort(byName) }))
      .sort(byPriority),
  }));
}

/** Adds the versions that other servers serve. */
export function withRemote(
  groups: readonly ServedGroup[],
  remote: readonly (ServedVersion & { readonly group: string })[],
): readonly ServedGroup[] {
  if (remote.length === 0) return groups;
  const merged = new Map(groups.map((each) => [each.group, each]));
  for (const { group, ...served } of remote) {
    const others = (merged.get(group)?.versions ?? []).filter(({ version }) => version !== served.version);
    merged.set(group, { group, versions: [...others, served].sort(byPriority) });
  }
  return [...merged.values()];
}

/** Sorts versions as Kubernetes does: stable before beta before alpha, then higher numbers first. */
function byPriority(a: ServedVersion, b: ServedVersion): number {
  const [stageA, majorA, minorA] = priority(a.version);
  const [stageB, majorB, minorB] = priority(b.version);
  return stageB - stageA || majorB - majorA || minorB - minorA;
}

function priority(version: string): [stage: number, major: number, minor: number] {
  const match = /^v(\d+)(?:(alpha|beta)(\d+))?$/.exec(version);
  if (match === null) return [0, 0, 0];
  const [, major, stage, minor] = match;
  return [stage === undefined ? 3 : stage === "beta" ? 2 : 1, Number(major), Number(minor ?? 0)];
}

/** The subresources of a resource that are really served. */
export const servedSubresources = (resource: ServedResource): readonly ServedSubresource[] =>
  resource.remoteSubresources ??
  resource.subresources.flatMap((name): ServedSubresource[] => {
    const row = findSubresource(keyOfResource(resource), name);
    return row === undefined ? [] : [[name, row]];
  });
