/** Starts the process that holds a pod's network namespace (sandbox-main.ts). */
import { spawn } from "node:child_process";
import { compiledPath } from "@coracle/base/threads";
import { Caller, type Reply } from "./calls.ts";
import type { SandboxFunctions } from "./sandbox-main.ts";

export interface Sandbox {
  readonly pid: number;
  readonly call: Caller<SandboxFunctions>["call"];
  readonly ended: Promise<void>;
  stop(): Promise<void>;
}

/** Where ip(8) and nft(8) are looked for. An ordinary user's PATH often lacks `sbin`. */
export const toolPath = (): string => `/usr/sbin:/usr/bin:/sbin:/bin:${process.env.PATH ?? ""}`;

const MAX_COMPLAINT_LENGTH = 500;

/** `prefix` is the command that makes or enters the namespace. If it fails, all calls reject with its message. */
export function startSandbox([file = "", ...prefix]: readonly string[]): Sandbox {
  const main = compiledPath("./sandbox-main.js", import.meta.url);
  const child = spawn(file, [...prefix, process.execPath, main], {
    cwd: "/",
    env: { PATH: toolPath() },
    // Ctrl-C must not reach it: pods need their network while they shut down.
    detached: true,
    stdio: ["ignore", "ignore", "pipe", "ipc"],
  });
  const caller = new Caller<SandboxFunctions>((request) => child.send(request, () => undefined));
  let complaint = "";
  const complain = (text: unknown): void => {
    complaint = `${complaint}${text}`.slice(0, MAX_COMPLAINT_LENGTH);
  };
  child.stderr?.on("data", complain);
  child.on("error", complain);
  child.on("message", (reply, handle) => caller.receive(reply as Reply, handle));
  const ended = new Promise((resolve) => child.once("close", resolve)).then(() =>
    caller.end(complaint.trim() || "the process that holds the pod's network has ended"),
  );
  return {
    pid: child.pid ?? 0,
    call: (name, ...args) => caller.call(name, ...args),
    ended,
    stop() {
      child.kill("SIGKILL");
      return ended;
    },
  };
}
