/** Reads the counters of a server that was started with `PROBE_FLAG`. */
import { connect } from "node:net";
import { text } from "node:stream/consumers";
import { threadIoCalls } from "../harness/processes.ts";

export const PROBE_FLAG = `--import=${new URL("./probe.js", import.meta.url)}`;

/** An abstract socket of Linux, which leaves no file behind. */
export const probeAddress = (pid: number): string => `\0coracle-allocations-${pid}`;

export const usageOf = async (pid: number) => ({
  kib: Number(await text(connect(probeAddress(pid)))) / 1024,
  calls: threadIoCalls(pid, pid),
});
