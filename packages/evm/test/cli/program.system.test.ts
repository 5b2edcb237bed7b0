import { spawn } from "node:child_process";
import { once } from "node:events";
import { existsSync, mkdtempSync, readdirSync, rmSync, statSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { ownProgram } from "@coracle/testing";
import { expect, it } from "vitest";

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
  const dir = mkdtempSync(join(tmpdir(), "evm-program-"));
  const data = join(dir, "chain");
  try {
    const addresses = [];
    for (let round = 0; round < 2; round++) {
      const child = start(["node", "--dev", "--http-port", "0", "--json", "--data-dir", data], { TMPDIR: dir });
      const [line] = await once(child.stdout, "data");
      const { event, http, accounts } = JSON.parse(String(line).split("\n")[0]!);
      expect(event).toBe("ready");
      const body = JSON.stringify({
        jsonrpc: "2.0",
        id: 1,
        method: "eth_getBalance",
        params: [accounts[0].address, "latest"],
      });
      const answer = await fetch(http, { method: "POST", body, headers: { "content-type": "application/json" } });
      expect(await answer.json()).toMatchObject({ result: "0x21e19e0c9bab2400000" });
      addresses.push(accounts[0].address);
      child.kill("SIGTERM");
      expect(await once(child, "close")).toEqual([0, null]);
    }
    expect(addresses[0]).toBe(addresses[1]);
    expect(statSync(join(data, "development.json")).mode & 0o077).toBe(0);
    expect(existsSync(data) && readdirSync(dir)).toEqual(["chain"]);
  } finally {
    rmSync(dir, { recursive: true, force: true });
  }
}, 60_000);

it("gives each transaction a nonce of its own when several clients send for one account at once", async () => {
  const child = start(["node", "--dev", "--http-port", "0", "--json"]);
  try {
    const [line] = await once(child.stdout, "data");
    const { http, accounts } = JSON.parse(String(line).split("\n")[0]!);
    const [{ address: from }, { address: to }] = accounts;
    const ask = async (method: string, ...params: unknown[]) => {
      const body = JSON.stringify({ jsonrpc: "2.0", id: 1, method, params });
      const answer = await fetch(http, { method: "POST", body, headers: { "content-type": "application/json" } });
      return answer.json() as Promise<{ result: string; error?: unknown }>;
    };
    const sent = Array.from({ length: 10 }, () =>
      ask("eth_sendTransaction", { from, to, value: "0x1", gas: "0x5208" }),
    );
    expect((await Promise.all(sent)).map(({ error }) => error)).toEqual(Array(10).fill(undefined));
    expect((await ask("eth_getTransactionCount", from, "latest")).result).toBe("0xa");
  } finally {
    child.kill("SIGTERM");
    await once(child, "close");
  }
}, 30_000);
