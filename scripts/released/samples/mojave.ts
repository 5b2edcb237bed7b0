import assert from "node:assert/strict";
import { readFile, writeFile } from "node:fs/promises";
import { freePort } from "@coracle/testing";
import { jsonRpc } from "../json-rpc.ts";
import type { Sample } from "../sample.ts";
import type { Env, Site } from "../site.ts";
import { accountOf, type EvmNotes, fillChain, readChainAndGoOn } from "./evm.ts";

export const TEST_KEY = `0x${"42".repeat(32)}`;

export async function startSequencer(site: Site, dir: string, env: Env = {}) {
  const port = await freePort();
  const server = site.start(
    [
      "mojave-sequencer",
      ...["--no-daemon", "--datadir", dir, "--batch_time", 1000],
      ...["--http.port", port, "--p2p.port", await freePort()],
      ...["--replication.port", await freePort(), "--health.port", await freePort()],
      ...["--prover.address", env.PROVER_ADDRESS ?? `http://127.0.0.1:${await site.absentService()}`],
    ],
    env,
  );
  const rpc = jsonRpc(`http://127.0.0.1:${port}`);
  // Only a sequencer that has replayed its log and leads makes a block.
  let firstHeight: number | undefined;
  await server.ready(async () => {
    const height = Number(await rpc("eth_blockNumber"));
    firstHeight ??= height;
    assert(height > firstHeight);
  });
  return { rpc, stop: server.stop };
}

/** A single sequencer without Bitcoin, which was killed, and its backup. */
export const mojave: Pick<Sample, "write" | "read"> = {
  async write(site) {
    const { rpc, stop } = await startSequencer(site, "store");
    await site.run(["mojave-sequencer", "pay", accountOf(TEST_KEY), "1.5", "--datadir", "store"]);
    await site.writeNotes(await fillChain(rpc, TEST_KEY));
    await writeFile(site.path("backup"), await site.run(["mojave-sequencer", "backup", "--datadir", "store"]));
    await stop("SIGKILL");
  },

  async read(site) {
    const notes = await site.readNotes<EvmNotes>();
    const readFolder = async (dir: string) => {
      const { rpc, stop } = await startSequencer(site, dir);
      return readChainAndGoOn(rpc, notes).finally(() => stop("SIGKILL"));
    };
    const store = await readFolder("store");
    const input = await readFile(site.path("backup"));
    await site.run(["mojave-sequencer", "restore", "--datadir", "empty"], { input });
    return { store, backup: await readFolder("empty") };
  },
};
