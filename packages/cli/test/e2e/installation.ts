/** A `coracle` with its own home folder. Tests use it like a user, by commands in a shell. */
import { execFile, spawn } from "node:child_process";
import { mkdtemp, rm, writeFile } from "node:fs/promises";
import { tmpdir } from "node:os";
import { delimiter, join } from "node:path";
import { promisify } from "node:util";
import { joinNetwork } from "@coracle/cluster/ports";
import { GO_CLIENT_ENV, processSlot, root } from "@coracle/testing";

export interface Outcome {
  readonly code: number | null;
  readonly stdout: string;
  readonly stderr: string;
  /** Stdout and stderr together, as a terminal shows them. */
  readonly output: string;
}

export interface ShellOptions {
  readonly cwd?: string;
  readonly input?: string;
  readonly timeoutMs?: number;
  /** Ends a command as soon as this returns true for its output so far, as a user would with Ctrl-C. */
  readonly endsAt?: (output: string) => boolean;
  readonly env?: Readonly<Record<string, string>>;
}

export interface Installation {
  readonly home: string;
  /**
   * Runs a line in a shell where `coracle`, `kvstore` and kubectl's configuration are available. Ends it after
   * `timeoutMs`, with code null.
   */
  sh(line: string, options?: ShellOptions): Promise<Outcome>;
  /** Like `sh`, but rejects unless the exit code is 0. Resolves with stdout. */
  ok(line: string, options?: ShellOptions): Promise<string>;
  /**
   * Where other programs, such as redis-cli, reach a port of a pod or a Service. The test's own sockets can use the
   * cluster's addresses as they are, on any machine.
   */
  reach(host: string, port: number): Promise<{ readonly host: string; readonly port: number }>;
  /** Stops the cluster and removes everything that it wrote. */
  remove(): Promise<void>;
}

/** Use the built commands directly, because `./coracle` would check at each call whether the sources have changed. */
export const commands = join(root, "node_modules/.cache/coracle/current/bin");

/**
 * For systems whose pods find each other by DNS. With the default cache, a pod that asks for the others too early would
 * only find them half a minute later.
 */
export const forgetfulDns = "dnsCacheSeconds: 0\n";

/**
 * Each worker has addresses of its own. Otherwise a cluster that a test stops might lose them to another test's cluster,
 * and could not start again.
 */
const netOf = async (site: number): Promise<number> => 100 + 10 * (await processSlot()) + site;

/**
 * `settings` is added to the cluster's config.yaml, and `variables` to the environment of every command. Clusters of one
 * test that run side by side each need another `site`, from 0 to 9.
 */
export async function install(
  settings = "",
  variables: Readonly<Record<string, string>> = {},
  site = 0,
): Promise<Installation> {
  await promisify(execFile)(process.execPath, [join(root, "scripts/prepare.mjs"), "--no-types"]);
  const home = await mkdtemp(join(tmpdir(), "coracle-home-"));
  await writeFile(join(home, "config.yaml"), `net: ${await netOf(site)}\n${settings}`);
  const env = {
    ...process.env,
    ...GO_CLIENT_ENV,
    ...variables,
    CORACLE_HOME: home,
    KUBECONFIG: join(home, "kubeconfig"),
    PATH: [commands, process.env.PATH].join(delimiter),
  };
  let leaveNetwork: (() => void) | undefined;
  const sh = async (line: string, options: ShellOptions = {}): Promise<Outcome> => {
    const outcome = await shell(line, { ...options, env: { ...env, ...options.env } });
    // Any command may have started the cluster.
    leaveNetwork?.();
    leaveNetwork = joinNetwork(join(home, "cluster"));
    return outcome;
  };
  const ok = async (line: string, options?: ShellOptions): Promise<string> => {
    const { code, stdout, output } = await sh(line, options);
    if (code !== 0) throw new TypeError(`${line}\nended with ${code}:\n${output}`);
    return stdout;
  };
  return {
    home,
    sh,
    ok,
    reach: async (host, port) => JSON.parse(await ok(`coracle address ${host}:${port} --json`)),
    async remove() {
      await sh("coracle cluster delete --yes");
      leaveNetwork?.();
      await rm(home, { recursive: true, force: true });
    },
  };
}

function shell(
  line: string,
  { cwd = root, input, timeoutMs = 300_000, endsAt, env }: ShellOptions & { env: NodeJS.ProcessEnv },
): Promise<Outcome> {
  return new Promise((resolve, reject) => {
    // Use a separate process group, so that a timeout also ends what the shell has started.
    const child = spawn("sh", ["-c", line], { cwd, env, detached: true, stdio: "pipe" });
    const parts = { stdout: "", stderr: "", output: "" };
    const end = (): boolean => process.kill(-(child.pid as number), "SIGTERM");
    let isEnded = false;
    for (const name of ["stdout", "stderr"] as const)
      child[name].setEncoding("utf8").on("data", (text: string) => {
        parts[name] += text;
        parts.output += text;
        if (isEnded || !endsAt?.(parts.output)) return;
        isEnded = true;
        end();
      });
    child.stdin.on("error", () => {});
    child.stdin.end(input);
    const timer = setTimeout(end, timeoutMs);
    child.once("error", reject);
    child.once("close", (code) => {
      clearTimeout(timer);
      resolve({ code, ...parts });
    });
  });
}
