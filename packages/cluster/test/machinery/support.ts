import { ManualClock } from "@coracle/testing";
import type { Pod } from "kubernetes-types/core/v1.js";
import { beforeEach } from "vitest";
import type { AddressPlan, AddressRange } from "../../src/machinery/address-plan.ts";
import type { ApiRegistry } from "../../src/machinery/api-registry.ts";
import { builtInResources } from "../../src/machinery/catalogue/built-in.ts";
import { openRegistry } from "../../src/machinery/open-registry.ts";
import type { ResourceInfo } from "../../src/machinery/resources/resource-info.ts";
import type { ApiObject } from "../../src/machinery/types.ts";

const range = (third: number): AddressRange => ({
  size: 1000,
  at: (index) => `127.9.${third + Math.floor(index / 250)}.${1 + (index % 250)}`,
  contains: (address) => address.startsWith("127.9."),
});

export const plan: AddressPlan = {
  apiServer: "127.9.0.1",
  dns: "127.9.0.10",
  dnsPort: 5353,
  domain: "cluster.local",
  node: (index) => `127.9.1.${index + 1}`,
  pods: range(16),
  services: range(128),
  moreServices: range(2),
  loadBalancers: range(240),
};

export const fixedClock = () => new ManualClock(Date.UTC(2026, 0, 2, 3, 4, 5));

export const openTestRegistry = (): Promise<ApiRegistry> => openRegistry({ plan, clock: fixedClock() });

export const descriptor = (registry: ApiRegistry, key: string) => {
  const found = registry.descriptors().find(({ group, plural }) => (group ? `${plural}.${group}` : plural) === key);
  if (!found) throw new Error(`no resource ${key}`);
  return found;
};

export const configMap = (name: string, data: Record<string, string> = {}, namespace = "default") => ({
  metadata: { name, namespace },
  data,
});

export const pod = (name: string, spec: Partial<Pod["spec"]> = {}): Pod => ({
  metadata: { name, namespace: "default" },
  spec: { containers: [{ name: "main", image: "busybox" }], ...spec },
});

/** The rules of a built-in kind, by its resource, such as `jobs.batch`. */
export function resourceInfoOf(key: string): ResourceInfo {
  const found = builtInResources.find((resource) => resource.key === key);
  if (!found) throw new Error(`no built-in kind ${key}`);
  return found;
}

/** The registry of the current test, in files that call `useRegistry`. */
export let registry: ApiRegistry;

export const useRegistry = (): void =>
  beforeEach(async () => {
    registry = await openTestRegistry();
  });

/** A CustomResourceDefinition with one version, `v1`. `resource` is `PLURAL.GROUP`. */
export function definitionOf(resource: string, kind: string, openAPIV3Schema: ApiObject): ApiObject {
  const [plural, ...group] = resource.split(".");
  const versions = [{ name: "v1", served: true, storage: true, schema: { openAPIV3Schema } }];
  return {
    metadata: { name: resource },
    spec: { group: group.join("."), scope: "Namespaced", names: { plural, kind }, versions },
  };
}
