/** Narrows a drill to the one shard that its plug-in chooses. */
import { nameOf } from "@coracle/kube";
import type { DrillContext } from "./context.ts";
import { followMembers } from "./members.ts";
import type { DrillPlugin } from "./plugin.ts";

const POLL_MS = 250;

interface ShardOptions {
  readonly plugin: DrillPlugin;
  readonly context: DrillContext;
  readonly timeoutMs: number;
  readonly startTimeoutMs?: number;
  readonly signal?: AbortSignal;
  readonly report: (line: string) => void;
}

/** Resolves with the options as they are if there is no shard to choose. */
export async function inOneShard<Options extends ShardOptions>(options: Options): Promise<Options> {
  const { plugin, context, signal, report, startTimeoutMs: timeoutMs = options.timeoutMs } = options;
  if (!plugin.chooseShard) return options;
  const all = await followMembers(context, plugin.port);
  const shard = await plugin.chooseShard(all, { timeoutMs, pollMs: POLL_MS, signal, log: report }).finally(all.stop);
  if (!shard) return options;
  report(`drilling the shard of ${shard.members.join(", ")}`);
  const isMember: DrillContext["isMember"] = (pod) => shard.members.includes(nameOf(pod));
  return { ...options, plugin: { ...plugin, ...shard.plugin }, context: { ...context, isMember } };
}
