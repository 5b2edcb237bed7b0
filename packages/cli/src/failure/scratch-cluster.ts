/**
 * An embedded cluster for one run of a drill. A run that fails may leave its store damaged or diverged, so that the
 * next would fail for the wrong reason. And nobody wants dozens of drills on the cluster that has their data.
 */
import { spawn } from "node:child_process";
import { once } from "node:events";
import { copyFile, mkdir, mkdtemp, readdir, readFile, rm, writeFile } from "node:fs/promises";
import { join } from "node:path";
import { text } from "node:stream/consumers";
import { readLines } from "@coracle/base/lines";
import { identityOf, isAlive } from "@coracle/cluster/identity";
import { stopDaemon } from "../daemon-control.ts";
import { coracleHome, type Home, programsRoot } from "../home.ts";

const PREFIX = "shrink-";
/** How long an interrupted drill gets to undo its fault. Removing the cluster ends that fault in any case. */
const STOP_TIMEOUT_MS = 10_000;
const KEPT_LINES = 8;

const parentOf = (home: Home): string => join(home.dir, "drills");

export class ScratchCluster implements AsyncDisposable {
  readonly home: Home;

  private constructor(dir: string) {
    this.home = coracleHome({ CORACLE_HOME: dir });
  }

  /** It has the settings of the user's cluster, such as the programs for images. Its first command starts it. */
  static async create(userHome: Home): Promise<ScratchCluster> {
    await mkdir(parentOf(userHome), { recursive: true, mode: 0o700 });
    const cluster = new ScratchCluster(await mkdtemp(join(parentOf(userHome), PREFIX)));
    await writeFile(join(cluster.home.dir, "owner.json"), JSON.stringify(identityOf(process.pid)));
    await copyFile(userHome.configFile, cluster.home.configFile).catch((error: NodeJS.ErrnoException) => {
      if (error.code !== "ENOENT") throw error;
    });
    return cluster;
  }

  /** Stops and removes those whose command was killed. */
  static async removeAbandoned(userHome: Home): Promise<void> {
    const names = await readdir(parentOf(userHome)).catch(() => []);
    for (const dir of names.filter((name) => name.startsWith(PREFIX)).map((name) => join(parentOf(userHome), name))) {
      const owner = await readFile(join(dir, "owner.json"), "utf8")
        .then(JSON.parse)
        .catch(() => undefined);
      if (owner && !isAlive(owner)) await new ScratchCluster(dir)[Symbol.asyncDispose]();
    }
  }

  /** Runs `coracle` there. `log` gets each line of its progress, and `stderr` has the last ones. */
  async run(args: readonly string[], signal: AbortSignal, log: (line: string) => void) {
    signal.throwIfAborted();
    const { CORACLE_NAMESPACE: _, CORACLE_RELEASE: __, ...env } = process.env;
    const child = spawn(process.execPath, [join(programsRoot, "packages/cli/bin/coracle.js"), ...args], {
      env: { ...env, CORACLE_HOME: this.home.dir },
      stdio: ["ignore", "pipe", "pipe"],
      // So it gets Ctrl-C only once, from here. A second would make it skip its clean-up.
      detached: true,
    });
    let timer: NodeJS.Timeout | undefined;
    const interrupt = (): void => {
      child.kill("SIGINT");
      timer = setTimeout(() => child.kill("SIGINT"), STOP_TIMEOUT_MS);
    };
    const follow = async (): Promise<string> => {
      let lines: string[] = [];
      for await (const line of readLines(child.stderr, { includeUnfinished: true })) {
        lines = [...lines, line].slice(-KEPT_LINES);
        log(line.trim());
      }
      return lines.join("\n");
    };
    signal.addEventListener("abort", interrupt);
    try {
      const [stdout, stderr, [code]] = await Promise.all([text(child.stdout), follow(), once(child, "close")]);
      signal.throwIfAborted();
      return { code: code as number | null, stdout, stderr };
    } finally {
      clearTimeout(timer);
      signal.removeEventListener("abort", interrupt);
    }
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await stopDaemon(this.home);
    await rm(this.home.dir, { recursive: true, force: true, maxRetries: 3 });
  }
}
