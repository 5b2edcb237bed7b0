/**
 * Bitcoin Core, with which the sync is compared. Its program is built or installed outside this tree, and named by the
 * variable BITCOIN_CORE.
 */

import { existsSync } from "node:fs";
import { join } from "node:path";
import { freePort } from "@coracle/testing";
import { tempDir } from "../harness/cleanup.ts";
import { startProcess } from "../harness/processes.ts";
import { type BitcoinNode, connectNode } from "./ours.ts";

/** The path of its `bitcoind`. Undefined if there is none. */
export function findCore(): string | undefined {
  const path = process.env.BITCOIN_CORE;
  if (path !== undefined && !existsSync(path)) throw new TypeError(`BITCOIN_CORE names ${path}, which does not exist`);
  return path;
}

export const MISSING_CORE =
  "**Bitcoin Core is missing here, so the sync is not compared with it.** Name its `bitcoind` in `BITCOIN_CORE`.";

export async function startCore(program: string): Promise<BitcoinNode> {
  const [dir, port, rpcPort] = [tempDir(), await freePort(), await freePort()];
  const flags = [`-datadir=${dir}`, "-regtest", `-bind=127.0.0.1:${port}`, `-rpcport=${rpcPort}`, "-listenonion=0"];
  // On regtest alone, it checks its whole index after each block. That would be most of its time.
  flags.push("-checkblockindex=0", "-checkmempool=0");
  // Ours has no more threads for scripts either.
  const child = startProcess(program, [...flags, "-par=2", "-disablewallet", "-printtoconsole=0"], {
    stdio: "inherit",
  });
  return connectNode(child, port, rpcPort, join(dir, "regtest"));
}
