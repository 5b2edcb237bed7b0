/**
 * Runs Ethereum's own JSON-RPC suite and compares every answer. It is read from the folder `ethereum-rpc` of the one
 * that ETHEREUM_TESTS names.
 */
import { existsSync, readdirSync, readFileSync } from "node:fs";
import { join } from "node:path";
import { describe, expect, it } from "vitest";
import { decodeBlock } from "../../src/block/block.ts";
import { loadFastCurves } from "../../src/precompiles/fast.ts";
import { splitRlp } from "../../src/rlp/decode.ts";
import { openContext } from "../../src/rpc/context.ts";
import { resolveLimits } from "../../src/rpc/limits.ts";
import { callMethod } from "../../src/rpc/methods/methods.ts";
import { createDispatch } from "../../src/rpc/server/dispatch.ts";
import { openSharedNode } from "../chain/support.ts";

const folder = join(process.env.ETHEREUM_TESTS ?? "", "ethereum-rpc");
/** Methods that only nodes with an engine API have. */
const others = /^(engine|testing)_/;

async function startSuite() {
  const { node, backend } = await openSharedNode(JSON.parse(readFileSync(join(folder, "genesis.json"), "utf8")));
  for (const block of splitRlp(readFileSync(join(folder, "chain.rlp")))) node.chain.import(decodeBlock(block));
  // The expected answers contain geth's gas limit for calls.
  const limits = resolveLimits({ gasCap: 50_000_000n, evmTimeoutMs: 0 });
  const context = openContext(backend, limits);
  return createDispatch((name, params) => callMethod(context as never, undefined, name, params), limits);
}

/**
 * Reads the exchanges in a file. `>>` marks requests and `<<` answers; `speconly` means that only the answer's form is
 * compared.
 */
function read(path) {
  const lines = readFileSync(path, "utf8").split("\n");
  const isFormOnly = lines.some((line) => line.startsWith("// speconly"));
  const asked = lines.filter((line) => line.startsWith(">> ")).map((line) => line.slice(3));
  const answers = lines.filter((line) => line.startsWith("<< ")).map((line) => JSON.parse(line.slice(3)));
  return { isFormOnly, exchanges: asked.map((request, i) => ({ request, answer: answers[i] })) };
}

/** A field that nodes leave out if they never delete anything. */
const optional = new Set(["deleteStrategy"]);

/** Keys that are data themselves: addresses and nonces. */
const isData = (key) => /^(0x[0-9a-f]{40}|\d+)$/i.test(key);

/**
 * The names and types of values, without the values themselves. Of lists, and of objects whose keys are addresses or
 * nonces, it only includes the first entry.
 */
function formOf(value) {
  if (Array.isArray(value)) return value.slice(0, 1).map(formOf);
  if (typeof value !== "object" || value === null) return value === null ? "null" : typeof value;
  const entries = Object.entries(value).filter(([name]) => !optional.has(name));
  if (entries.length > 0 && entries.every(([name]) => isData(name))) return [formOf(entries[0]![1])];
  return Object.fromEntries(entries.map(([name, entry]) => [name, formOf(entry)]));
}

if (!existsSync(folder)) it.skip(`there is no ${folder}`);
else {
  await loadFastCurves();
  const dispatch = await startSuite();
  const names = readdirSync(folder, { withFileTypes: true }).flatMap((entry) =>
    entry.isDirectory() ? entry.name : [],
  );
  describe.each(names.filter((name) => !others.test(name)))("%s", (method) => {
    it.each(readdirSync(join(folder, method)))("%s", async (file) => {
      const { isFormOnly, exchanges } = read(join(folder, method, file));
      for (const { request, answer } of exchanges) {
        const given = JSON.parse((await dispatch(Buffer.from(request)))!);
        if (isFormOnly) expect(formOf(given)).toEqual(formOf(answer));
        else expect(given).toEqual(answer);
      }
    });
  });
}
