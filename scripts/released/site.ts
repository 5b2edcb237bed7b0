/** A temporary folder, and the programs of one checkout that run in it. */
import assert from "node:assert/strict";
import { type ChildProcess, spawn } from "node:child_process";
import { once } from "node:events";
import { mkdir, mkdtemp, readFile, rm, writeFile } from "node:fs/promises";
import { type AddressInfo, createServer } from "node:net";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { eventually } from "@coracle/testing";
import { isSince } from "./releases.ts";

const PROGRAMS = {
  kvstore: "systems/kvstore/bin/kvstore.js",
  whitewater: "systems/whitewater/bin/whitewater.js",
  blockchain: "systems/blockchain/bin/blockchain.js",
  mezod: "systems/mezo/bin/mezod.js",
  "mojave-sequencer": "systems/mojave/bin/mojave-sequencer.js",
  "mojave-prover": "systems/mojave/bin/mojave-prover.js",
  coracle: "packages/cli/bin/coracle.js",
} as const;

const NOTES_FILE = "notes.json";
const MAX_LOG_CHARS = 4000;
const START_TIMEOUT_MS = 150_000;

export type Command = readonly [program: keyof typeof PROGRAMS, ...args: (string | number)[]];
export type Env = Readonly<Record<string, string | number>>;

export interface Server {
  /** Calls until there is no error. Fails with the end of the server's log if that takes too long, or it has ended. */
  ready(call: () => Promise<unknown>): Promise<void>;
  /** SIGKILL leaves the folder as a crash does. */
  stop(signal?: "SIGTERM" | "SIGKILL"): Promise<void>;
}

export class Site {
  /** The built checkout whose programs run. */
  readonly checkout: string;
  /** The release whose data is in the folder. */
  readonly release: string;
  /** The programs' working folder. Give them relative paths, so that they store none of this machine's. */
  readonly dir: string;
  readonly #home: string;
  readonly #children = new Map<ChildProcess, Promise<unknown>>();
  readonly #cleanups: (() => unknown)[] = [];

  private constructor(checkout: string, release: string, home: string) {
    this.checkout = checkout;
    this.release = release;
    this.#home = home;
    this.dir = join(home, "data");
  }

  /** Calls `work` with a new site. Afterwards its programs are ended, and its folder is removed. */
  static async use<T>(checkout: string, release: string, work: (site: Site) => Promise<T>): Promise<T> {
    const site = new Site(checkout, release, await mkdtemp(join(tmpdir(), "coracle-sample-")));
    try {
      await mkdir(site.dir);
      return await work(site);
    } finally {
      await site.#close();
    }
  }

  /** Whether the data is that of this release or of a later one. */
  isSince(release: string): boolean {
    return isSince(this.release, release);
  }

  path(...names: string[]): string {
    return join(this.dir, ...names);
  }

  /** Keeps what a reader can't know otherwise, such as a height or a moment. */
  writeNotes(notes: object): Promise<void> {
    return writeFile(this.path(NOTES_FILE), JSON.stringify(notes));
  }

  async readNotes<T>(): Promise<T> {
    return JSON.parse(await readFile(this.path(NOTES_FILE), "utf8"));
  }

  /** Calls `cleanup` when the site closes. */
  defer(cleanup: () => unknown): void {
    this.#cleanups.push(cleanup);
  }

  /** A port that drops every connection. It stands in for a service that a program looks for, but can do without. */
  async absentService(): Promise<number> {
    const server = createServer((socket) => socket.destroy()).listen(0, "127.0.0.1");
    this.defer(() => server.close());
    await once(server, "listening");
    return (server.address() as AddressInfo).port;
  }

  /** Runs a command that must succeed, and returns its standard output. */
  async run(command: Command, { env = {}, input }: { env?: Env; input?: Buffer } = {}): Promise<Buffer> {
    const { child, closed, log } = this.#spawn(command, env);
    const output: Buffer[] = [];
    child.stdout.on("data", (chunk: Buffer) => output.push(chunk));
    // If the program ends before it has read its input, its exit code tells.
    child.stdin.on("error", () => undefined).end(input);
    await closed;
    assert(child.exitCode === 0, `${command.join(" ")} has failed:\n${log()}`);
    return Buffer.concat(output);
  }

  start(command: Command, env: Env = {}): Server {
    const { child, closed, log } = this.#spawn(command, env);
    const hasEnded = () => child.exitCode !== null || child.signalCode !== null;
    const fail = (reason: string) => assert.fail(`${command.join(" ")} ${reason}\n${log()}`);
    return {
      async ready(call) {
        await eventually(() => hasEnded() || Promise.race([call(), closed]), undefined, START_TIMEOUT_MS).catch(
          (error) => fail(`is not ready: ${error}`),
        );
        if (hasEnded()) fail("has ended:");
      },
      async stop(signal = "SIGTERM") {
        child.kill(signal);
        await closed;
      },
    };
  }

  #spawn([program, ...args]: Command, variables: Env) {
    const { PATH, NODE_OPTIONS } = process.env;
    const given = Object.fromEntries(Object.entries(variables).map(([name, value]) => [name, String(value)]));
    const child = spawn(process.execPath, [join(this.checkout, PROGRAMS[program]), ...args.map(String)], {
      cwd: this.dir,
      env: { PATH, NODE_OPTIONS, HOME: this.#home, TMPDIR: this.#home, ...given },
    });
    const closed = once(child, "close");
    this.#children.set(child, closed);
    let log = "";
    for (const stream of [child.stdout, child.stderr])
      stream.on("data", (chunk: Buffer) => {
        log = `${log}${chunk}`.slice(-MAX_LOG_CHARS);
      });
    return { child, closed, log: () => log };
  }

  async #close(): Promise<void> {
    for (const cleanup of this.#cleanups) await cleanup();
    for (const child of this.#children.keys()) child.kill("SIGKILL");
    await Promise.all(this.#children.values());
    await rm(this.#home, { recursive: true, force: true });
  }
}
