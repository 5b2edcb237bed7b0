import type { Strategy } from "../resources/kind.ts";

/**
 * An `admit` hook for kinds that this cluster stores, but does not act on. Warns users only: the cluster's own parts
 * need no warning.
 */
export const warnOnWrite =
  (text: string): NonNullable<Strategy["admit"]> =>
  (_object, context) => {
    if (!context.isInternal) context.warn(text);
  };
