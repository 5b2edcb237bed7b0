/**
 * The process that holds a pod's network namespace, like Kubernetes' pause container. A socket stays in the namespace
 * in which it was made. So this process only makes sockets, and hands them to the cluster. It ends with the cluster.
 */
import { execFile } from "node:child_process";
import { writeFile } from "node:fs/promises";
import { NetworkError } from "../errors.ts";
import { answer, type Request } from "./calls.ts";
import { bindUdp, connectTcp, listenTcp } from "./sockets.ts";

const RUN_LIMITS = { timeout: 30_000, maxBuffer: 16 * 1024 * 1024 };

/** Resolves with the program's output. */
const run = (file: string, args: readonly string[], input: string, name = file): Promise<string> =>
  new Promise((resolve, reject) => {
    const { stdin } = execFile(file, args, RUN_LIMITS, (error, output, complaint) => {
      if (error) reject(new NetworkError("PodNetworkFailed", `${name}: ${complaint.split("\n")[0] || error.message}`));
      else resolve(output);
    });
    stdin?.on("error", () => undefined).end(input);
  });

const functions = {
  listenTcp,
  connectTcp,
  bindUdp,
  ip: (commands: string) => run("ip", ["-batch", "-"], commands),
  // Some releases of nft read only from files and pipes, and Node.js connects a child's input to a socket.
  nft: (commands: string) => run("sh", ["-c", "cat | nft -f -"], commands, "nft"),
  write: (path: string, text: string) => writeFile(path, text),
};

export type SandboxFunctions = typeof functions;

process.on("disconnect", () => process.exit());
process.on("message", async (request: Request) => {
  const [reply, handle] = await answer(functions, request);
  // Node.js closes our copy of a connection by itself, but not that of a listener.
  process.send?.(reply, handle, {}, () => handle && "close" in handle && handle.close());
});
