/** Measures CPU steal: the time that the host of a virtual machine gives to others. Only Linux reports it. */
import { existsSync, readFileSync } from "node:fs";
import { cpus } from "node:os";

const stolenMs = (): number =>
  existsSync("/proc/stat") ? 10 * Number(readFileSync("/proc/stat", "utf8").split(/\s+/)[8]) : 0;

/** The returned function gives the share of all cores' time that was stolen since this call. */
export function trackSteal(): () => number {
  const before = stolenMs();
  const startedAt = performance.now();
  return () => (stolenMs() - before) / (cpus().length * (performance.now() - startedAt));
}
