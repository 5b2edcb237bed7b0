/** The path of the file in which a running drill (a fault-injection run) reports its progress to the dashboard. */
import { join } from "node:path";
import type { ClusterRef } from "../hints.ts";
import type { System } from "../systems.ts";

export const recordFile = ({ home, context }: ClusterRef, { name, folder = name }: System): string =>
  join(home.dir, "drills", "live", `${encodeURIComponent(`${folder} ${context ?? ""}`.trim())}.jsonl`);
