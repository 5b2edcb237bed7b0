/** A node under test. It runs in a process of its own, speaks JSON-RPC, and its CPU time is read from /proc. */

import type { ChildProcess } from "node:child_process";
import { join } from "node:path";
import { createInterface } from "node:readline";
import { root } from "@coracle/testing";
import { cpuSeconds, processTree, startProcess } from "../harness/processes.ts";

/** A publicly known mnemonic. Both nodes fund its accounts, so that they accept the same transactions. */
export const MNEMONIC = "test test test test test test test test test test test junk";
export const ACCOUNTS = 20;
/** Twice the gas that a block of a round uses, so that the base fee does not change. */
const GAS_LIMIT = 60_000_000;

export interface Request {
  readonly method: string;
  readonly params: readonly unknown[];
}

export class Server {
  readonly name: string;
  readonly #child: ChildProcess;
  readonly #url: string;
  #pid: number | undefined;

  private constructor(name: string, child: ChildProcess, url: string) {
    this.name = name;
    this.#child = child;
    this.#url = url;
  }

  /** `address` matches the URL in a line of the process's output. */
  static async start(name: string, command: readonly string[], address: RegExp): Promise<Server> {
    const [program = "", ...args] = command;
    const child = startProcess(program, args, { stdio: ["ignore", "pipe", "inherit"] });
    for await (const line of createInterface({ input: child.stdout! })) {
      const found = address.exec(line)?.[1];
      if (!found) continue;
      child.stdout?.resume();
      return new Server(name, child, found.startsWith("http") ? found : `http://${found}`);
    }
    throw new TypeError(`${name} ended before it listened`);
  }

  /** With that of its children: the command that npm installs for anvil is a script, which starts the program. */
  readonly cpuSeconds = (): number => cpuSeconds(processTree(this.#child.pid as number));

  /** Of the program itself, if a script has started it. */
  get pid(): number {
    this.#pid ??= processTree(this.#child.pid as number).find((pid) => pid !== this.#child.pid) ?? this.#child.pid;
    return this.#pid as number;
  }

  async call<T>(method: string, ...params: readonly unknown[]): Promise<T> {
    const [result] = await this.batch([{ method, params }]);
    return result as T;
  }

  /** Sends the requests in one HTTP request. A single one is sent without a list around it. */
  async batch(requests: readonly Request[]): Promise<readonly unknown[]> {
    const body = requests.map((request, id) => ({ jsonrpc: "2.0", id, ...request }));
    const response = await fetch(this.#url, {
      method: "POST",
      headers: { "content-type": "application/json" },
      body: JSON.stringify(body.length === 1 ? body[0] : body),
    });
    const answers = [(await response.json()) as Answer | readonly Answer[]].flat() as readonly Answer[];
    const refused = answers.find(({ error }) => error)?.error;
    if (refused) throw new TypeError(`${this.name}: ${refused.message}`);
    return answers.toSorted((a, b) => a.id - b.id).map(({ result }) => result);
  }
}

interface Answer {
  readonly id: number;
  readonly result: unknown;
  readonly error?: { readonly message: string };
}

export function startOurs(checkout = root, execArgv: readonly string[] = []): Promise<Server> {
  const program = join(checkout, "packages/evm/bin/evm.js");
  const chain = ["--dev", "--accounts", `${ACCOUNTS}`, "--mnemonic", MNEMONIC, "--hardfork", "prague"];
  const rest = ["--gas-limit", `${GAS_LIMIT}`, "--http-port", "0", "--json"];
  return Server.start(
    "coracle",
    [process.execPath, ...execArgv, program, "node", ...chain, ...rest],
    /"http":"([^"]+)"/,
  );
}

export const MISSING_ANVIL =
  "**anvil is missing here, so nothing is compared with it.** Install it outside the tree (`npm install @foundry-rs/anvil@1.7.1`) and name its command in `ANVIL` or on the PATH.";

export function startAnvil(command: string): Promise<Server> {
  const chain = ["--accounts", `${ACCOUNTS}`, "--mnemonic", MNEMONIC, "--hardfork", "prague", "--no-mining"];
  const rest = ["--gas-limit", `${GAS_LIMIT}`, "--port", "0"];
  return Server.start("anvil", [command, ...chain, ...rest], /Listening on (\S+)/);
}
