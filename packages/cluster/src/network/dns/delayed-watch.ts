import type { Clock, Registry } from "../../machinery/types.ts";

/**
 * Delays every watch event by `ageMs`, so that DNS records lag behind the objects. Only the objects that are present at
 * the start are reported at once.
 */
export function delayedWatch(
  registry: Pick<Registry, "subscribe">,
  clock: Clock,
  ageMs: number,
): Pick<Registry, "subscribe"> {
  return {
    subscribe(resource, listener) {
      let hasListedExisting = false;
      let isUnsubscribed = false;
      const unsubscribe = registry.subscribe(resource, (change) => {
        if (hasListedExisting) clock.after(ageMs, () => isUnsubscribed || listener(change));
        else listener(change);
      });
      hasListedExisting = true;
      return () => {
        isUnsubscribed = true;
        unsubscribe();
      };
    },
  };
}
