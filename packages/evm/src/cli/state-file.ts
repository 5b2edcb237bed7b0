/** Anvil's options that load the chain from a file, and dump it to one. */
import { accessSync, constants, existsSync, readFileSync, statSync } from "node:fs";
import { dirname, join, resolve } from "node:path";
import { replaceFileSync } from "@coracle/base/files";
import type { Chain } from "../chain/chain.ts";
import { dumpOf } from "../dev/dump.ts";
import { readDump } from "../dev/load.ts";
import type { DevelopmentNode } from "../dev/node.ts";
import { UsageError } from "./errors.ts";
import type { Values } from "./options.ts";
import type { Output } from "./output.ts";

export interface StateFiles {
  readonly load: string | undefined;
  readonly dump: string | undefined;
  readonly intervalMs: number;
}

/** Throws `UsageError`, also if the dump could not be written later. */
export function readStateFiles(values: Values): StateFiles {
  const [loadAndDump, load, dump] = (["state", "load-state", "dump-state"] as const).map((name) =>
    fileOf(values.text(name)),
  );
  const seconds = values.number("state-interval", { min: 1, max: 1e6 });
  const target = loadAndDump ?? dump;
  if ((target ?? load) && !values.has("dev")) throw new UsageError("Only a chain of --dev can be loaded or dumped.");
  if (loadAndDump && (load ?? dump))
    throw new UsageError("--state stands for --load-state and --dump-state: give only it.");
  if (seconds && !target) throw new UsageError("--state-interval needs --state or --dump-state.");
  try {
    if (target) accessSync(dirname(target), constants.W_OK);
  } catch (error) {
    throw new UsageError(`The state can't be dumped to ${target}: ${(error as Error).message}`);
  }
  return {
    load: loadAndDump && existsSync(loadAndDump) ? loadAndDump : load,
    dump: target,
    intervalMs: (seconds ?? 60) * 1000,
  };
}

function fileOf(path: string | undefined): string | undefined {
  if (path === undefined) return undefined;
  return resolve(statSync(path, { throwIfNoEntry: false })?.isDirectory() ? join(path, "state.json") : path);
}

export function loadStateFile(file: string, node: DevelopmentNode, chain: Chain): void {
  if (chain.head.number > 0n || chain.position.state)
    throw new UsageError(`${file} would replace the chain in --data-dir. Leave out one of them, or use a new folder.`);
  try {
    node.beginWith(readDump(readFileSync(file)));
  } catch (error) {
    throw new UsageError(`${file}: ${(error as Error).message}`);
  }
}

export interface StateDumper {
  /** Writes the file, unless it has this state already. */
  dump(): void;
  stop(): void;
}

/** Dumps the chain at intervals. Throws at once if this chain can't be dumped. */
export function startDumping(file: string, chain: Chain, intervalMs: number, output: Output): StateDumper {
  Array.from(chain.accounts()); // Throws if the chain has not kept its addresses.
  let dumped = "";
  const dump = (): void => {
    const { block, state } = chain.position;
    const version = `${block} ${state?.id}`;
    if (version === dumped) return;
    replaceFileSync(file, [dumpOf(chain)], { mode: 0o666 });
    dumped = version;
  };
  const timer = setInterval(() => {
    try {
      dump();
    } catch (error) {
      output.note("warning", `Warning: ${file} still has an earlier state: ${(error as Error).message}`);
    }
  }, intervalMs);
  return { dump, stop: () => clearInterval(timer) };
}
