/** Resources whose objects are not stored in this form: reviews, metrics, and other versions of a kind. */

import type { VirtualResource } from "../handler.ts";
import { bindings } from "../pods/binding.ts";
import { autoscalingV1 } from "./autoscaling-v1.ts";
import { componentStatuses } from "./component-statuses.ts";
import { eventsV1 } from "./events-v1.ts";
import { metricsResources } from "./metrics.ts";
import { reviewResources } from "./reviews.ts";

export const virtualResources: readonly VirtualResource[] = [
  ...reviewResources,
  ...metricsResources,
  bindings,
  componentStatuses,
  autoscalingV1,
  eventsV1,
];

const byAddress = new Map(virtualResources.map((row) => [`${row.group}/${row.version}/${row.plural}`, row]));

export const findVirtual = (group: string, version: string, plural: string): VirtualResource | undefined =>
  byAddress.get(`${group}/${version}/${plural}`);
