/**
 * `kubectl attach`: connects to the streams of the container's main process. The output is read from its log; the input
 * goes to the pipe that the process got when it started.
 */
import { PassThrough, Readable, type Writable } from "node:stream";
import type { Container } from "kubernetes-types/core/v1.js";
import type { ContainerLog } from "./logs/container-log.ts";
import { followBytes } from "./logs/follow-bytes.ts";
import type { RunningContainer } from "./pod/running-container.ts";
import { resizePty } from "./process/pty.ts";
import type { ExecOptions, ExecSession } from "./types.ts";

export function attachTo(
  running: RunningContainer,
  container: Container,
  wants: Omit<ExecOptions, "command">,
  signal: AbortSignal,
): ExecSession {
  const stdout = Readable.from(followBytes(running.log, running.takeAttachOffset(), signal), { objectMode: false });
  const target = wants.stdin ? running.process.stdin : undefined;
  return {
    ...(target && { stdin: inputTo(target, container.stdinOnce ?? false) }),
    stdout,
    resize: (columns, rows) => resizePty(running.process.identity.pid, columns, rows),
    // As in Kubernetes, the result of the process is only in the pod's status. Only exec returns exit codes.
    exitCode: running.ended.then(() => 0),
  };
}

/** For a container that ended before anybody could attach: its output so far. */
export const attachToEnded = (log: ContainerLog, signal: AbortSignal): ExecSession => ({
  stdout: Readable.from(followBytes(log, 0, signal), { objectMode: false }),
  resize: () => undefined,
  exitCode: Promise.resolve(0),
});

/** The container's stdin stays open after a client detaches, unless the container sets `stdinOnce`. */
function inputTo(target: Writable, isStdinOnce: boolean): Writable {
  const input = new PassThrough();
  input.pipe(target, { end: isStdinOnce });
  return input;
}
