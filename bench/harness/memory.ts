/** A table's row with the memory of several systems' members. */
import { memoryBytes } from "./processes.ts";
import { type Row, spread } from "./report.ts";

export const MEMORY_NOTE =
  "Resident memory without mapped files, whose pages the kernel takes back at a memory limit. The range is that of the members.";

export const memoryRow = (when: string, systems: readonly (readonly number[])[]): Row => [
  when,
  ...systems.map((pids) => spread(pids.map((pid) => memoryBytes(pid, "RssAnon") / 2 ** 20))),
];
