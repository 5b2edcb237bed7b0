/**
 * The reaper ends the pods of a temporary cluster and removes its folder, if the cluster's process ends without `stop`.
 * No handler in that process can do this, since none runs after SIGKILL. So the reaper is a process of its own, which
 * reads from a pipe: the kernel closes the other end however the cluster's process ends. While it waits, it is only a
 * shell. It has its own session, so Ctrl-C does not reach it.
 */
import { spawn } from "node:child_process";
import { once } from "node:events";
import type { Server, Socket } from "node:net";
import { compiledPath } from "@coracle/base/threads";

/** A line on the pipe means that the cluster has cleaned up by itself. */
const SCRIPT = 'read -r line || exec "$@"';

/**
 * Starts the reaper of the cluster in `dir`, and returns the function that makes it exit without cleaning up. `lock` is
 * the listening socket that reserves the cluster's 127.x.0.0/16, if the machine has such addresses. The reaper inherits
 * it, so no other cluster gets these addresses while the pods still listen on them.
 */
export async function startReaper(dir: string, lock: Server): Promise<() => Promise<void>> {
  const command = [process.execPath, compiledPath("./reap.js", import.meta.url), dir];
  const child = spawn("/bin/sh", ["-c", SCRIPT, "coracle-reaper", ...command], {
    cwd: "/",
    // Without the host program's NODE_OPTIONS, which may load its test tools or wait for a debugger.
    env: { PATH: process.env.PATH },
    detached: true,
    stdio: ["pipe", "ignore", "ignore", lock.listening ? descriptorOf(lock) : "ignore"],
  });
  const exited = new Promise((resolve) => child.once("exit", resolve));
  await once(child, "spawn");
  const pipe = child.stdin as Socket;
  pipe.on("error", () => undefined); // somebody has killed the reaper
  pipe.unref();
  child.unref();
  return async () => {
    child.ref();
    pipe.end("\n");
    await exited;
  };
}

/** Node.js has no public way to get a server's file descriptor. */
const descriptorOf = (server: Server): number => (server as Server & { _handle: { fd: number } })._handle.fd;
