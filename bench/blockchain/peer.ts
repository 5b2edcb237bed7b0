/**
 * bcoin (JavaScript, MIT), with which the figures are compared. It is installed outside this tree and runs in a process
 * of its own.
 */

import type { ChildProcess } from "node:child_process";
import { readFileSync, realpathSync } from "node:fs";
import { dirname, join } from "node:path";
import { defer } from "../harness/cleanup.ts";
import { askProcess, cpuSeconds, findProgram, forkProcess, processTree, stopProcess } from "../harness/processes.ts";

/**
 * The folder of bcoin, found by the variable BCOIN or by the command `bcoin` on the PATH. Undefined if there is none.
 */
export function findPeer(): string | undefined {
  const found = findProgram("bcoin", "BCOIN");
  return found === undefined ? undefined : dirname(dirname(realpathSync(found)));
}

export const MISSING_PEER =
  "**bcoin is missing here, so nothing is compared with it.** Install it outside the tree (`npm install --ignore-scripts bcoin@1.0.2`) and name its command in `BCOIN` or on the PATH.";

export type Question =
  | { readonly kind: "open"; readonly threads: number; readonly port?: number; readonly coinCacheBytes?: number }
  | { readonly kind: "add"; readonly blocks: readonly Buffer[] }
  | { readonly kind: "coins"; readonly keys: readonly { readonly hash: Buffer; readonly index: number }[] }
  | { readonly kind: "dial"; readonly port: number }
  | { readonly kind: "height" };

export interface Answer {
  /** How long the work took in bcoin's own process, without the messages. */
  readonly seconds: number;
  readonly height: number;
  readonly rssBytes: number;
  readonly error?: string;
}

export class Peer {
  readonly version: string;
  readonly #child: ChildProcess;

  constructor(folder: string) {
    this.version = JSON.parse(readFileSync(join(folder, "package.json"), "utf8")).version;
    this.#child = forkProcess(new URL("peer-process.js", import.meta.url), [folder], {
      serialization: "advanced",
      // An installation without scripts does not build bcoin's native parts.
      env: { ...process.env, NODE_BACKEND: "js", BCOIN_NETWORK: "regtest" },
    });
    defer(() => stopProcess(this.#child, "SIGKILL"));
  }

  async ask(question: Question): Promise<Answer> {
    const answer = await askProcess<Answer>(this.#child, question);
    if (answer.error !== undefined) throw new TypeError(answer.error);
    return answer;
  }

  /** The CPU time of bcoin's process and its children in seconds, exact to a hundredth. */
  readonly cpuSeconds = (): number => cpuSeconds(processTree(this.#child.pid as number));
}
