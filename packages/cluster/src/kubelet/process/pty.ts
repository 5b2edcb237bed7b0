/**
 * Terminals. Node can't open a pty, so script(1) of util-linux does. Its stdin and stdout are pipes to the kubelet, and
 * its child runs on the pty. If script(1) is missing, requests for a TTY run without one, which shells can handle.
 */
import { spawn } from "node:child_process";
import { tryReadLink } from "../host-files.ts";
import { findProgram } from "../images/find-program.ts";
import type { Launch } from "../isolation/types.ts";
import { quote } from "../shell-quote.ts";
import { treeOf } from "./proc.ts";

/** Returns a launch that runs the same program on a pty. */
export function ptyLaunch(launch: Launch): Launch {
  const script = process.platform === "linux" ? findProgram("script", process.env.PATH) : undefined;
  if (script === undefined) return launch;
  const command = `exec ${[launch.file, ...launch.args].map(quote).join(" ")}`;
  const env = { TERM: "xterm", ...launch.env, SHELL: "/bin/sh" };
  return { ...launch, file: script, args: ["--quiet", "--flush", "--return", "--command", command, "/dev/null"], env };
}

/** Sets the size of the terminal of a descendant of `pid`. Ignores errors. */
export function resizePty(pid: number, columns: number, rows: number): void {
  const terminal = treeOf(pid)
    .map((each) => tryReadLink(`/proc/${each.pid}/fd/0`))
    .find((path) => path?.startsWith("/dev/pts/"));
  if (terminal === undefined || !(columns > 0 && rows > 0)) return;
  spawn("stty", ["-F", terminal, "cols", String(columns), "rows", String(rows)], { stdio: "ignore" }).on(
    "error",
    () => undefined,
  );
}
