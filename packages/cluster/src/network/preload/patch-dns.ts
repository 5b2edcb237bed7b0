/** Makes all functions of `node:dns`, and all new Resolvers, use the cluster's DNS server. Runs inside pods. */
import dns from "node:dns";
import { LOCALHOST, PortMap } from "../ports/port-map.ts";
import { createLookup, type Lookup, type LookupAddress, type LookupOptions } from "./lookup.ts";
import type { Settings } from "./settings.ts";

type Callback = (error: Error | null, address?: string | null | LookupAddress[], family?: number) => void;

/** The methods of a Resolver that `dns` and `dns.promises` also export as functions. */
const resolverMethods = [
  "resolve",
  "resolve4",
  "resolve6",
  "resolveAny",
  "resolveCaa",
  "resolveCname",
  "resolveMx",
  "resolveNaptr",
  "resolveNs",
  "resolvePtr",
  "resolveSoa",
  "resolveSrv",
  "resolveTxt",
  "reverse",
  "getServers",
  "setServers",
] as const;

/** Creates resolvers only when they are first used, since each opens a channel that most short programs never need. */
export function patchDns(settings: Settings): void {
  const Resolver = podResolver(dns.Resolver, settings);
  const PromisesResolver = podResolver(dns.promises.Resolver, settings);
  const resolver = lazy(() => new Resolver());
  const promisesResolver = lazy(() => new PromisesResolver());
  const lookup = createLookup(settings, promisesResolver);
  Object.assign(dns, { Resolver, lookup: withCallback(lookup) }, methodsForwardingTo(resolver));
  Object.assign(
    dns.promises,
    { Resolver: PromisesResolver, lookup: withPromise(lookup) },
    methodsForwardingTo(promisesResolver),
  );
}

function lazy<T>(make: () => T): () => T {
  let made: T | undefined;
  return () => {
    made ??= make();
    return made;
  };
}

interface ServerSettings {
  setServers(servers: readonly string[]): void;
  setLocalAddress(ipv4: string): void;
}

/**
 * A Resolver class that asks the cluster's DNS server. It sends from the pod's address, so that the server knows which
 * pod asks. That is not possible if the address is virtual (see ../ports/port-map.ts), since the sockets of resolvers
 * can't be patched.
 */
function podResolver<C extends new (...args: never[]) => ServerSettings>(Base: C, settings: Settings): C {
  const { dns: server, podIp, ports } = settings;
  return new Proxy(Base, {
    construct(target, args, newTarget) {
      const resolver: ServerSettings = Reflect.construct(target, args, newTarget);
      if (ports) translateServers(resolver, new PortMap(ports));
      else resolver.setLocalAddress(podIp);
      resolver.setServers([server]);
      return resolver;
    },
  });
}

/** Maps servers to real ports. One that is down keeps its former port, since a resolver's servers are set once. */
function translateServers(resolver: ServerSettings, map: PortMap): void {
  const { setServers } = resolver;
  const realServer = (server: string): string => {
    const [address = "", port = "53"] = server.split(":");
    const listener = map.contains(address) ? map.listener("udp", { address, port: Number(port) }) : undefined;
    return listener ? `${LOCALHOST}:${listener.port}` : server;
  };
  resolver.setServers = (servers) => setServers.call(resolver, servers.map(realServer));
}

function methodsForwardingTo(resolver: () => dns.Resolver | dns.promises.Resolver): Record<string, unknown> {
  const method =
    (name: string) =>
    (...args: unknown[]): unknown => {
      const target = resolver();
      return Reflect.apply(Reflect.get(target, name), target, args);
    };
  return Object.fromEntries(resolverMethods.map((name) => [name, method(name)]));
}

/** `dns.lookup(hostname[, options], callback)`. `options` can also be just the family. */
function withCallback(lookup: Lookup) {
  return (hostname: string, ...rest: [LookupOptions | number | Callback, Callback?]): object => {
    const callback = rest.at(-1) as Callback;
    const options = optionsOf(typeof rest[0] === "function" ? undefined : rest[0]);
    const found = hostname ? lookup(hostname, options) : Promise.resolve([]);
    // Call the callback outside of the promise, so that an error in it is not treated as a rejection of this promise.
    found.then(
      (addresses) => process.nextTick(deliver, addresses, options, callback),
      (error: Error) => process.nextTick(callback, error),
    );
    return {};
  };
}

function deliver(addresses: LookupAddress[], options: LookupOptions, callback: Callback): void {
  if (options.all) callback(null, addresses);
  else callback(null, addresses[0]?.address ?? null, addresses[0]?.family ?? (options.family === 6 ? 6 : 4));
}

function withPromise(lookup: Lookup) {
  return async (hostname: string, given?: LookupOptions | number) => {
    const options = optionsOf(given);
    const addresses = hostname ? await lookup(hostname, options) : [];
    return options.all ? addresses : (addresses[0] ?? { address: null, family: options.family === 6 ? 6 : 4 });
  };
}

const optionsOf = (given: LookupOptions | number | null | undefined): LookupOptions =>
  typeof given === "number" ? { family: given as 4 | 6 } : (given ?? {});
