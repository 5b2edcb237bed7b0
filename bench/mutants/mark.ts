/** The mark by which a mutant shows that it has changed what a program does. */
import { closeSync, openSync, readdirSync, readFileSync } from "node:fs";
import { join } from "node:path";

const MARK = "The mutant was reached.";
const POLL_MS = 500;

/**
 * Is appended to each changed file. Tests name a file for the mark in `MUTANT_MARK`. A pod can't write to the host's
 * files, so it uses its log. `MUTANT_OFF` restores the right behaviour: for a control run of a test, and
 * for the embedded cluster, which has a write-ahead log too.
 */
export const MUTATED_FUNCTION = `
function mutated(right, wrong) {
  if (Object.is(right, wrong) || process.env.MUTANT_OFF) return right;
  if (!mutated.hasMarked) process.getBuiltinModule("node:fs").appendFileSync(process.env.MUTANT_MARK ?? 2, "${MARK}\\n");
  mutated.hasMarked = true;
  return wrong;
}
`;

/** Runs `work`, and tells whether a pod of the cluster in `home` has left the mark by its end. */
export async function withPodMarks<T>(home: string, work: () => Promise<T>): Promise<T & { isReached: boolean }> {
  // A log is deleted with its pod, but stays readable while it is open.
  const logs = new Map<string, number>();
  const openNewLogs = (): void => {
    const containers = entriesOf(join(home, "cluster/pods")).flatMap((pod) => entriesOf(join(pod, "containers")));
    for (const path of containers.flatMap(entriesOf))
      if (/\.log(\.1)?$/.test(path) && !logs.has(path)) unlessGone(() => logs.set(path, openSync(path, "r")));
  };
  const timer = setInterval(openNewLogs, POLL_MS);
  try {
    const result = await work();
    openNewLogs();
    return { ...result, isReached: [...logs.values()].some((log) => readFileSync(log).includes(MARK)) };
  } finally {
    clearInterval(timer);
    for (const log of logs.values()) closeSync(log);
  }
}

const entriesOf = (dir: string): string[] => unlessGone(() => readdirSync(dir))?.map((name) => join(dir, name)) ?? [];

function unlessGone<T>(read: () => T): T | undefined {
  try {
    return read();
  } catch (error) {
    if (["ENOENT", "ENOTDIR"].includes((error as NodeJS.ErrnoException).code ?? "")) return undefined;
    throw error;
  }
}
