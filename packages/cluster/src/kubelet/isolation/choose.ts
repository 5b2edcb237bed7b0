/** Detects, once, how containers can be isolated on this machine: by Linux namespaces, or only by rewriting paths. */

import { spawn } from "node:child_process";
import { mkdirSync } from "node:fs";
import { join } from "node:path";
import type { Writable } from "node:stream";
import { ContainerError } from "../errors.ts";
import type { IsolationLevel } from "../options.ts";
import { namespaceIsolation } from "./namespaces.ts";
import { plainIsolation } from "./plain.ts";
import type { ContainerSpec, Isolation } from "./types.ts";

/**
 * The requested isolation. `auto` uses plain isolation if namespaces don't work. Rejects if namespaces are requested
 * but the machine does not allow them.
 */
export async function chooseIsolation(
  wanted: IsolationLevel | "auto",
  dir: string,
  platform: NodeJS.Platform = process.platform,
): Promise<Isolation> {
  if (wanted === "plain") return plainIsolation;
  if (platform !== "linux") {
    if (wanted === "auto") return plainIsolation;
    const advice = "choose isolation `plain` or `auto`";
    throw new ContainerError("CreateContainerError", `only Linux has the namespaces that this needs: ${advice}`);
  }
  const stagingDir = join(dir, "root");
  mkdirSync(stagingDir, { recursive: true });
  const inUserNamespace = process.getuid?.() !== 0;
  let failure = "";
  for (const hasPidNamespace of [true, false])
    for (const mapsUsers of inUserNamespace ? [true, false] : [false]) {
      const candidate = namespaceIsolation({ stagingDir, inUserNamespace, hasPidNamespace, mapsUsers });
      failure = await probeIsolation(candidate, dir);
      if (failure === "") return candidate;
    }
  if (wanted === "auto") return plainIsolation;
  const hint = "allow unprivileged user namespaces, run as root, or choose isolation `plain` or `auto`";
  throw new ContainerError("CreateContainerError", `this machine does not allow namespaces (${failure}): ${hint}`);
}

const probeSpec: ContainerSpec = {
  hostname: "trial",
  command: ["true"],
  env: { PATH: process.env.PATH ?? "/usr/bin:/bin" },
  workingDir: "/",
  mounts: [],
  hostDirs: [],
  isRootReadOnly: false,
  hasTty: false,
};

const PROBE_TIMEOUT_MS = 10_000;

/** Runs `true` in a container. Returns an empty text if that worked, otherwise the error. */
async function probeIsolation(isolation: Isolation, dir: string): Promise<string> {
  const spec = isolation.users === "mapped" ? { ...probeSpec, user: { uid: 1, gid: 1, groups: [1] } } : probeSpec;
  const { file, args, env, cwd } = await isolation.launch(spec, dir);
  return await new Promise((resolve) => {
    const child = spawn(file, args, {
      env,
      cwd,
      stdio: ["ignore", "ignore", "pipe", "pipe", "ignore"],
      timeout: PROBE_TIMEOUT_MS,
    });
    (child.stdio[3] as Writable | undefined)?.on("error", () => undefined).write("\n"); // lets the program start
    let output = "";
    for (const stream of [child.stderr, child.stdio[3]]) stream?.on("data", (chunk: Buffer) => (output += chunk));
    child.on("error", ({ message }) => resolve(message));
    child.on("close", (code) => resolve(code === 0 ? "" : output.replace(/\nok\n?/, "").trim() || `exit code ${code}`));
  });
}
