/** Helpers that give new objects their initial `status`. */

import type { WriteContext } from "../resources/kind.ts";
import { timestamp } from "../time.ts";
import type { ApiObject } from "../types.ts";

/** Sets the initial status if there is none. An empty status stays in the object as `{}`. */
export const initStatus =
  (status: Readonly<Record<string, unknown>> = {}) =>
  (object: ApiObject): void => {
    object.status ??= { ...status };
  };

/** A status with a single condition, for kinds whose condition is known as soon as they are stored. */
export const statusWith = (type: string, reason: string, message: string, { now }: WriteContext, status = "True") => ({
  conditions: [{ type, status, lastTransitionTime: timestamp(now), reason, message }],
});
