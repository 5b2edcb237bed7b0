import { spawn } from "node:child_process";
import { once } from "node:events";
import { existsSync, readdirSync, statSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { createInterface } from "node:readline";
import { jsonRpc } from "@coracle/base/json-rpc";
import { ownProgram } from "@coracle/testing";
import { expect, it, onTestFinished } from "vitest";
import { parseGenesis } from "../../src/chain/genesis-file.ts";
import { openChain } from "../../src/chain/open.ts";
import { testFolder } from "../chain/support.ts";
import { startChain } from "../tools/chain.ts";

const program = ownProgram("packages/evm/bin/evm.js");

const start = (parameters: readonly string[], env = {}) =>
  spawn(process.execPath, [program, ...parameters], { env: { ...process.env, ...env } });

async function run(...parameters: string[]) {
  const child = start(parameters);
  let errors = "";
  child.stderr.on("data", (chunk) => {
    errors += chunk;
  });
  const [code] = await once(child, "close");
  return { code, errors };
}

it("evm node reports what is wrong with a command line", async () => {
  const [none, both, number] = await Promise.all([
    run("node"),
    run("node", "--dev", "--genesis", "x"),
    run("node", "--dev", "--http-port", "http"),
  ]);
  for (const { code } of [none, both, number]) expect(code).toBe(2);
  expect(none.errors).toContain("Choose one: --dev for a chain of your own, or --genesis FILE");
  expect(both.errors).toContain("Choose one");
  expect(number.errors).toContain('--http-port must be a whole number from 0 to 65535, not "http"');
}, 30_000);

it("evm node serves a chain, keeps its accounts, and stops on request", async () => {
  const dir = testFolder();
  const data = join(dir, "chain");
  const addresses = [];
  for (let round = 0; round < 2; round++) {
    const child = start(["node", "--dev", "--http-port", "0", "--json", "--data-dir", data], { TMPDIR: dir });
    const [line] = await once(child.stdout, "data");
    const { event, http, accounts } = JSON.parse(String(line).split("\n")[0]!);
    expect(event).toBe("ready");
    expect(await jsonRpc(http).call("eth_getBalance", [accounts[0].address, "latest"])).toBe("0x21e19e0c9bab2400000");
    addresses.push(accounts[0].address);
    child.kill("SIGTERM");
    expect(await once(child, "close")).toEqual([0, null]);
  }
  expect(addresses[0]).toBe(addresses[1]);
  expect(statSync(join(data, "development.json")).mode & 0o077).toBe(0);
  expect(existsSync(data) && readdirSync(dir)).toEqual(["chain"]);
}, 60_000);

it("gives each transaction a nonce of its own when several clients send for one account at once", async () => {
  const { url, accounts, stop } = await startChain();
  onTestFinished(stop);
  const [{ address: from }, { address: to }] = accounts;
  const { call } = jsonRpc(url);
  const send = () => call("eth_sendTransaction", [{ from, to, value: "0x1", gas: "0x5208" }]);
  await Promise.all(Array.from({ length: 10 }, send));
  expect(await call("eth_getTransactionCount", [from, "latest"])).toBe("0xa");
}, 30_000);

it("evm node --dev runs long queries on the newest state", async () => {
  const { url, stop } = await startChain();
  onTestFinished(stop);
  const { call } = jsonRpc(url);
  const to = `0x${"11".repeat(20)}`;
  // Checks the pairing of 60 pairs of points at infinity, which takes more gas than a precompile gets outside of the
  // query thread. The first contract returns the result, and the second returns 2.
  await call("anvil_setCode", [to, "0x60205f612d005f60085afa5060205ff3"]);
  expect(BigInt(await call("eth_call", [{ to }, "latest"]))).toBe(1n);
  await call("anvil_setCode", [to, "0x60205f612d005f60085afa5060025f5260205ff3"]);
  expect(BigInt(await call("eth_call", [{ to }, "latest"]))).toBe(2n);
}, 30_000);

it("evm node reads a genesis file as its stored chain did, and exactly for a new one", async () => {
  const [file, account] = [join(testFolder(), "genesis.json"), `0x${"11".repeat(20)}`];
  const textWith = (key) => `{"config":{"${key}":7},"alloc":{"${account}":{"balance":1234567890123456789}}}`;
  const words = (dir) => ["node", "--genesis", file, "--data-dir", dir, "--http-port", "0", "--json"];
  async function resume(text, began) {
    const dir = testFolder();
    writeFileSync(file, text);
    await (await openChain({ dir, genesis: began(text) })).close();
    const child = start(words(dir));
    onTestFinished(() => void child.kill("SIGKILL"));
    const warnings = [];
    for await (const line of createInterface({ input: child.stdout })) {
      const { http, chainId, message } = JSON.parse(line);
      if (http)
        return [Number(chainId), BigInt(await jsonRpc(http).call("eth_getBalance", [account, "latest"])), ...warnings];
      warnings.push(message);
    }
  }
  const warning = expect.stringContaining("chainID must be spelled chainId");
  expect(await resume(textWith("chainID"), JSON.parse)).toEqual([1, 1234567890123456768n, warning]);
  expect(await run(...words(testFolder()))).toEqual({ code: 2, errors: warning });
  expect(await resume(textWith("chainId"), parseGenesis)).toEqual([7, 1234567890123456789n]);
}, 60_000);
