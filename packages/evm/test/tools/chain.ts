/** Starts the development chain as its users do, and prepares a project for testing tools with it. */
import { spawn } from "node:child_process";
import { once } from "node:events";
import { cp, mkdtemp, rm } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { fileURLToPath } from "node:url";
import { ownProgram } from "@coracle/testing";

const here = (path: string): string => fileURLToPath(new URL(path, import.meta.url));
const evm = ownProgram("packages/evm/bin/evm.js");
export const solc = here("solc.mjs");

export interface DevelopmentChain {
  readonly url: string;
  /** The URL for subscriptions. */
  readonly webSocketUrl: string;
  readonly accounts: readonly { readonly address: string; readonly privateKey: string }[];
  stop(): Promise<void>;
}

export async function startChain(...flags: readonly string[]): Promise<DevelopmentChain> {
  const child = spawn(process.execPath, [evm, "node", "--dev", "--http-port", "0", "--json", ...flags], {
    stdio: ["ignore", "pipe", "inherit"],
  });
  const [lines] = await once(child.stdout, "data");
  const { http: url, accounts } = JSON.parse(String(lines));
  return {
    url,
    webSocketUrl: url.replace("http", "ws"),
    accounts,
    stop: async () => {
      child.kill("SIGTERM");
      await once(child, "close");
    },
  };
}

/** Copies the contracts and settings to a new folder, since the tools write files beside them. */
export async function copyProject(): Promise<{ readonly dir: string; remove(): Promise<void> }> {
  const dir = await mkdtemp(join(tmpdir(), "evm-tools-"));
  await cp(here("project"), dir, { recursive: true });
  return { dir, remove: () => rm(dir, { recursive: true, force: true }) };
}
