import { EVENT_LIFETIME_MS } from "../../machinery/events.ts";
import { parseTime } from "../../machinery/time.ts";
import type { Controller, ControllerContext } from "../harness/controller.ts";
import { type ObjectKey, watchSelf } from "../harness/watch.ts";

/** Removes events an hour after they were last written. The times inside the event don't matter. */
export function eventExpiryController({ registry, clock }: ControllerContext): Controller {
  async function reconcile({ namespace, name }: ObjectKey): Promise<number | undefined> {
    const event = registry.get("events", namespace, name);
    if (!event) return undefined;
    const { creationTimestamp, managedFields = [] } = event.metadata;
    const writes = [creationTimestamp, ...managedFields.map(({ time }) => time)].map((time) => parseTime(time) ?? 0);
    const leftMs = Math.max(...writes) + EVENT_LIFETIME_MS - clock.now();
    if (leftMs > 0) return leftMs;
    await registry.delete("events", namespace, name);
    return undefined;
  }

  return { name: "event-ttl-controller", watches: [watchSelf("events")], reconcile };
}
