/** The path of the file in which a running drill (a fault-injection run) reports its progress to the dashboard. */
import { join } from "node:path";
import type { System } from "../deployment/systems.ts";
import type { ClusterRef } from "../hints.ts";

export function recordFile(
  { home, context, namespace }: ClusterRef,
  { name, folder = name, installation }: System,
): string {
  const key = [folder, context, namespace, installation].join(" ").trim();
  return join(home.dir, "drills", "live", `${encodeURIComponent(key)}.jsonl`);
}
