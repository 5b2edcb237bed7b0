/**
 * Runs a program of writers/, which uses a client library as an application would. Its arguments are the mode, host,
 * port and a prefix. It appends 0, 1, 2 and so on to four lists in turn, never repeats a number itself, and prints
 * `ok N` or `error N MESSAGE` for each.
 */
import { type ChildProcess, spawn } from "node:child_process";
import { createInterface } from "node:readline";
import { fileURLToPath } from "node:url";
import { libraries, poll } from "@coracle/testing";

export type Mode = "plain" | "sentinel" | "cluster";

export interface Library {
  readonly name: string;
  readonly modes: readonly Mode[];
  readonly argv: readonly [string, ...string[]];
}

const GLIDE = "@valkey/valkey-glide";
const ALL_MODES = ["plain", "sentinel", "cluster"] as const;
const pathOf = (file: string): string => fileURLToPath(new URL(`writers/${file}`, import.meta.url));
const java = (classpath: string, file: string) =>
  ["java", "-XX:TieredStopAtLevel=1", "-XX:+UseSerialGC", "-cp", classpath, pathOf(file)] as const;

/** Those that need Go or Java run where their variable is set: see CONTRIBUTING.md. */
export function installedLibraries(): Library[] {
  const { GO_REDIS_WRITER, JEDIS_CLASSPATH } = process.env;
  const glide = libraries(GLIDE)?.resolve(GLIDE);
  const found: Library[] = [];
  if (glide)
    found.push({ name: "GLIDE", modes: ["plain", "cluster"], argv: [process.execPath, pathOf("glide.mjs"), glide] });
  if (GO_REDIS_WRITER) found.push({ name: "go-redis", modes: ALL_MODES, argv: [GO_REDIS_WRITER] });
  if (JEDIS_CLASSPATH) found.push({ name: "Jedis", modes: ALL_MODES, argv: java(JEDIS_CLASSPATH, "JedisWriter.java") });
  return found;
}

export class Writer {
  readonly name: string;
  /** With two shards, each has two of them. */
  readonly #keys: readonly string[];
  readonly #child: ChildProcess;
  readonly #exited: Promise<unknown>;
  readonly #acknowledged: string[] = [];
  readonly #errors: string[] = [];
  #successesInRow = 0;
  #doubledBefore = 0;
  #stderr = "";

  constructor({ name, argv: [program, ...args] }: Library, mode: Mode, port: number) {
    this.name = `${name}-${mode}`;
    this.#keys = [0, 1, 2, 3].map((tag) => `${this.name}{${tag}}`);
    const child = spawn(program, [...args, mode, "127.0.0.1", String(port), this.name]);
    this.#child = child;
    this.#exited = new Promise((resolve) => child.once("close", resolve));
    child.stderr.on("data", (text) => {
      this.#stderr = (this.#stderr + text).slice(-2000);
    });
    createInterface(child.stdout).on("line", (line) => {
      const [, n] = /^ok (\d+)$/.exec(line) ?? [];
      if (n) this.#acknowledged.push(n);
      else this.#errors.push(line);
      this.#successesInRow = n ? this.#successesInRow + 1 : 0;
    });
  }

  /** Resolves once every list has been written twice from now on, with no error in between. */
  async isWriting(): Promise<void> {
    this.#successesInRow = 0;
    await poll(
      () => ({ name: this.name, lastError: this.#errors.at(-1), stderr: this.#stderr }),
      () => this.#successesInRow >= 2 * this.#keys.length || this.#child.exitCode !== null,
    );
    if (this.#child.exitCode !== null) throw new TypeError(`${this.name} has ended: ${this.#stderr}`);
  }

  /** Compares the lists with what was acknowledged. Doubled writes and errors count since the last call. */
  async audit(readList: (key: string) => Promise<readonly string[]>) {
    const acknowledged = [...this.#acknowledged];
    const stored = (await Promise.all(this.#keys.map(readList))).flat();
    const distinct = new Set(stored);
    const doubled = stored.length - distinct.size - this.#doubledBefore;
    this.#doubledBefore += doubled;
    return { lost: acknowledged.filter((n) => !distinct.has(n)).length, doubled, errors: this.#errors.splice(0) };
  }

  async stop(): Promise<void> {
    this.#child.kill("SIGKILL");
    await this.#exited;
  }
}
