/** Sums up the streams for the follower's heartbeat. */
import type { Heartbeat, Progress } from "../progress.ts";
import type { Feed } from "./feed.ts";

const PHASES = ["receiving", "copying", "following"] as const;

/** Together they keep the heartbeat within the size of a note. */
const MAX_MESSAGE_LENGTH = 1000;
const MAX_SOURCES_LENGTH = 8000;

/** The phase is that of the stream that is furthest behind. */
export function sumOf(streams: readonly Feed[]): Progress {
  const all = streams.map(({ progress }) => progress);
  const sum = (field: Exclude<keyof Progress, "phase" | "scan">): number =>
    all.reduce((total, one) => total + one[field], 0);
  return {
    phase: PHASES.find((phase) => all.some((one) => one.phase === phase)) ?? "receiving",
    keys: sum("keys"),
    loadedBytes: sum("loadedBytes"),
    dumpBytes: sum("dumpBytes"),
    lagBytes: sum("lagBytes"),
    scan: all[0]?.scan && {
      lagKeys: all.reduce((total, { scan }) => total + (scan?.lagKeys ?? 0), 0),
      isScanning: all.some(({ scan }) => scan?.isScanning),
      isSilent: all.some(({ scan }) => scan?.isSilent),
      hasHeard: all.some(({ scan }) => scan?.hasHeard),
      hasCounts: all.every(({ scan }) => scan?.hasCounts),
      unheard: [...new Set(all.flatMap(({ scan }) => scan?.unheard ?? []))].sort(),
    },
  };
}

export function heartbeatText(
  streams: readonly Feed[],
  { reason, problem, isStopped }: Pick<Heartbeat, "reason" | "problem" | "isStopped">,
): string {
  const sources = Object.fromEntries(streams.map(({ name, source }) => [name, source]));
  return JSON.stringify({
    ...sumOf(streams),
    sources: JSON.stringify(sources).length > MAX_SOURCES_LENGTH ? {} : sources,
    reason: reason?.slice(0, MAX_MESSAGE_LENGTH),
    problem: problem && { ...problem, message: problem.message.slice(0, MAX_MESSAGE_LENGTH) },
    isStopped,
  } satisfies Heartbeat);
}
