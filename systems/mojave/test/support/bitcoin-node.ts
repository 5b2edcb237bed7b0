/** Runs the Bitcoin node of systems/blockchain as a process of its own, on a regtest chain. */
import { spawn } from "node:child_process";
import { once } from "node:events";
import { mkdtemp, rm } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { freePort, ownProgram, until } from "@coracle/testing";
import { bitcoinAddress } from "../../src/bitcoin/access.ts";
import { connectBitcoin } from "../../src/bitcoin/client.ts";
import { rpcOf } from "../../src/bitcoin/rpc.ts";

const PROGRAM = ownProgram("systems/blockchain/bin/blockchain.js");
/** Nobody has the key of this address. */
export const NOBODY = "bcrt1qqqqqqqqqqqqqqqqqqqqqqqqqqqqqqqqqdku202";

export async function startBitcoin() {
  const dir = await mkdtemp(join(tmpdir(), "mojave-bitcoin-"));
  const port = await freePort();
  const argv = [
    ...["node", "--network", "regtest", "--node-addr", "127.0.0.1:0", "--rpc-port", String(port), "--health-port", "0"],
    ...["--tree-dir", join(dir, "data"), "--wallet-file", join(dir, "wallets", "wallets.dat")],
    ...["--verification-threads", "1"],
  ];
  const child = spawn(process.execPath, [PROGRAM, ...argv], { cwd: dir, env: {}, stdio: "ignore" });
  // Only this node accepts the cookie, so no other one can be used by mistake.
  const settings = {
    "bitcoin.url": `http://127.0.0.1:${port}`,
    "bitcoin.cookie": join(dir, "data", "blocks", ".cookie"),
  };
  const address = bitcoinAddress(settings);
  const call = rpcOf(address);
  const request = (method, ...params) => call(method, params);
  await until(
    async () => {
      if (child.exitCode !== null) throw new TypeError(`The Bitcoin node ended with ${child.exitCode}`);
      return (await request("getblockcount").catch(() => undefined)) !== undefined;
    },
    "the Bitcoin node",
    120_000,
  );
  const end = async () => {
    if (child.exitCode !== null || child.signalCode !== null) return;
    child.kill("SIGTERM");
    await once(child, "exit");
  };
  return {
    address,
    settings,
    bitcoin: connectBitcoin(address),
    ask: request,
    mine: (count = 1, to = NOBODY) => request("generatetoaddress", count, to),
    /** Creates a wallet with the coins of so many blocks, and mines until they can be spent. */
    async createWallet(blocks = 1) {
      await request("createwallet", "user");
      await request("generatetoaddress", blocks, await request("getnewaddress"));
      await request("generatetoaddress", 100, NOBODY);
    },
    /** Removes so many blocks, and mines one more than that without any unconfirmed transactions. */
    async reorganise(depth) {
      const height = await request("getblockcount");
      await request("invalidateblock", await request("getblockhash", height - depth + 1));
      for (let block = 0; block <= depth; block++) await request("generateblock", `addr(${NOBODY})`, []);
    },
    async stop() {
      await end();
      await rm(dir, { recursive: true, force: true });
    },
  };
}
