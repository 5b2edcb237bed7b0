import type { Registry } from "./machinery/types.ts";

/**
 * Wraps the registry (the object store) for the program that called `startCluster`. The cluster only logs the errors of
 * its own listeners. Those of the program's listeners are thrown as uncaught exceptions, so that a failed assertion
 * still fails its test.
 */
export function hostRegistry(registry: Registry): Registry {
  const subscribe: Registry["subscribe"] = (resource, listener) =>
    registry.subscribe(resource, (change) => {
      try {
        listener(change);
      } catch (error) {
        queueMicrotask(() => {
          throw error;
        });
      }
    });
  return new Proxy(registry, {
    get(target, name) {
      if (name === "subscribe") return subscribe;
      const member: unknown = Reflect.get(target, name);
      return typeof member === "function" ? member.bind(target) : member;
    },
  });
}
