/**
 * Imitates `stress`, which uses up CPU and memory. Takes the options of the images polinux/stress (`--vm 1 --vm-bytes
 * 150M`) and vish/stress (`-cpus 2`).
 */
import { parseArgs } from "node:util";
import { Worker } from "node:worker_threads";
import { MAX_TIMER_MS } from "@coracle/base/async";
import { type BuiltInProgram, printError, UsageError } from "./types.ts";

const options = {
  cpu: { type: "string", short: "c", default: "0" },
  cpus: { type: "string", default: "0" },
  vm: { type: "string", short: "m", default: "0" },
  "vm-bytes": { type: "string", default: "256M" },
  "vm-hang": { type: "string" },
  "vm-keep": { type: "boolean" },
  "mem-total": { type: "string", default: "0" },
  "mem-alloc-size": { type: "string" },
  "mem-alloc-sleep": { type: "string" },
  timeout: { type: "string", short: "t", default: "0" },
  logtostderr: { type: "boolean" },
} as const;

const bytesPerUnit: Readonly<Record<string, number>> = { "": 1, k: 2 ** 10, m: 2 ** 20, g: 2 ** 30 };

function bytesOf(size: string): number {
  const [, digits = "", unit = ""] = /^(\d+)([kmg]?)i?b?$/i.exec(size) ?? [];
  if (digits === "") throw new UsageError(`bad size '${size}'`);
  return Number(digits) * (bytesPerUnit[unit.toLowerCase()] ?? 1);
}

const secondsPerUnit: Readonly<Record<string, number>> = { "": 1, s: 1, m: 60, h: 3600, d: 86_400 };

/** Such as `90` or `2m`. */
export function msOf(time: string): number {
  const [, digits = "", unit = ""] = /^(\d+)([smhd]?)$/.exec(time) ?? [];
  if (digits === "") throw new UsageError(`bad time '${time}'`);
  return Math.min(Number(digits) * (secondsPerUnit[unit] ?? 1) * 1000, MAX_TIMER_MS);
}

const PIECE_BYTES = 2 ** 26;

/** Memory counts only once it is written to. */
function allocate(bytes: number): Buffer[] {
  const pieces = Array.from({ length: Math.floor(bytes / PIECE_BYTES) }, () => Buffer.alloc(PIECE_BYTES, 1));
  return [...pieces, Buffer.alloc(bytes % PIECE_BYTES, 1)];
}

export const stress: BuiltInProgram = {
  async run(args) {
    // Go programs also accept long flags with one dash.
    const flags = args.map((arg) => arg.replace(/^-(?=[a-z][a-z-]+)/, "--"));
    const { values } = parseArgs({ args: flags, options });
    const cpus = Number(values.cpu) + Number(values.cpus);
    const bytes = Number(values.vm) * bytesOf(values["vm-bytes"]) + bytesOf(values["mem-total"]);
    const limitMs = msOf(values.timeout);
    printError(`stress: info: [${process.pid}] dispatching hogs: ${cpus} cpu, 0 io, ${values.vm} vm, 0 hdd`);
    const buffers = allocate(bytes);
    const workers = Array.from({ length: cpus }, () => new Worker("for (;;);", { eval: true }));
    await new Promise<void>((resolve) => {
      // Keeps the process alive, and the buffers from being garbage collected.
      const timer = setInterval(() => buffers.length, 2 ** 30);
      if (limitMs > 0) setTimeout(resolve, limitMs);
      process.once("SIGTERM", resolve);
      process.once("SIGINT", resolve).once("exit", () => clearInterval(timer));
    });
    await Promise.all(workers.map((worker) => worker.terminate()));
    process.exit(0);
  },
};
