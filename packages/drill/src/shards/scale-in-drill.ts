import {
  type ScaleContext,
  type ScaleRequest,
  ShardsError,
  type ShardsReport,
  type ShardsRule,
  scaleShards as scale,
} from "@coracle/kube/shards";
import { DrillError } from "../errors.ts";

/** `scaleShards` of `@coracle/kube/shards`. Rejects with `impossible` if it can't be done; nothing was changed then. */
export const scaleShards = (context: ScaleContext, rule: ShardsRule, request: ScaleRequest): Promise<ShardsReport> =>
  scale(context, rule, request).catch((error: unknown) => {
    throw error instanceof ShardsError ? new DrillError("impossible", error.message) : error;
  });
