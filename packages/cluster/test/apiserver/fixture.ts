/** An API server on a free loopback port, with a registry in memory and a kubelet that does nothing. */
import { Readable } from "node:stream";
import { afterAll } from "vitest";
import { openTokens, type Tokens } from "../../src/apiserver/auth/tokens.ts";
import { openModels } from "../../src/apiserver/discovery/models.ts";
import { openPki, type Pki } from "../../src/apiserver/pki/pki.ts";
import { type ApiServer, type ApiServerOptions, startApiServer } from "../../src/apiserver/server.ts";
import type { Kubelet } from "../../src/kubelet/types.ts";
import type { AddressPlan, AddressRange } from "../../src/machinery/address-plan.ts";
import type { ApiRegistry } from "../../src/machinery/api-registry.ts";
import { systemClock } from "../../src/machinery/clock.ts";
import { StatusError } from "../../src/machinery/errors.ts";
import { schemasOfModels } from "../../src/machinery/fields/models.ts";
import { openRegistry } from "../../src/machinery/open-registry.ts";
import { type Client, clientOf } from "./client.ts";

const range = (prefix: string): AddressRange => ({
  size: 200,
  at: (index) => `${prefix}.${index + 1}`,
  contains: (address) => address.startsWith(`${prefix}.`),
});

export const testPlan: AddressPlan = {
  apiServer: "127.0.0.1",
  dns: "127.77.0.10",
  dnsPort: 5353,
  domain: "cluster.local",
  node: (index) => `127.77.1.${index + 1}`,
  pods: range("127.77.16"),
  services: range("127.77.128"),
  moreServices: range("127.77.2"),
  loadBalancers: range("127.77.240"),
};

const refuse = async (): Promise<never> => {
  throw new StatusError("NotFound", "no pod runs here");
};

export const idleKubelet: Kubelet = {
  logs: async () => Readable.from(["one\n", "two\n"]),
  exec: refuse,
  attach: refuse,
  dial: refuse,
  usage: async () => [{ name: "main", cpuNanoCores: 12_000_000, memoryBytes: 20 * 1024 * 1024 }],
  start: async () => {},
  stop: async () => {},
};

export interface Fixture {
  readonly registry: ApiRegistry;
  readonly pki: Pki;
  readonly tokens: Tokens;
  readonly server: ApiServer;
  /** Sends a request, by default as the administrator. */
  readonly call: Client;
  stop(): Promise<void>;
}

export async function startFixture(
  options: Partial<ApiServerOptions> = {},
  storeOptions: { readonly historyLimit?: number } = {},
): Promise<Fixture> {
  const clock = options.clock ?? systemClock;
  const registry = await openRegistry({
    plan: testPlan,
    clock,
    schemas: schemasOfModels(openModels()),
    ...storeOptions,
  });
  const pki = await openPki();
  const tokens = openTokens({ pki, registry, clock });
  const server = await startApiServer({
    registry,
    kubelet: idleKubelet,
    pki,
    tokens,
    plan: testPlan,
    clock,
    port: 0,
    ...options,
  });
  const stop = async () => {
    await server.stop();
    await registry.close();
  };
  return { registry, pki, tokens, server, call: clientOf(server.url, pki), stop };
}

/** An API server for all tests of a file. */
export async function useFixture(options: Partial<ApiServerOptions> = {}): Promise<Fixture> {
  const fixture = await startFixture(options);
  afterAll(() => fixture.stop());
  return fixture;
}

/** Replaces an object's status. */
export const setStatus = (registry: ApiRegistry, resource: string, namespace: string, name: string, status: object) =>
  registry.modify(resource, namespace, name, (draft) => void Object.assign(draft, { status }), {
    subresource: "status",
  });
