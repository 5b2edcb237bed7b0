import { encodeBlock, encodeWitness, randomAccounts } from "@coracle/evm";
import { afterAll, beforeAll, expect, it } from "vitest";
import { ping } from "../../src/prover/client.ts";
import { openProver } from "../../src/prover/open.ts";
import { chainId, config, prover, rollup } from "./support.ts";

let site: Awaited<ReturnType<typeof rollup>>;
beforeAll(async () => {
  site = await rollup();
  site.batches(5);
});
afterAll(() => site.close());

const asking = (address) => async (method, parameter?) => {
  const body = JSON.stringify({ jsonrpc: "2.0", id: 1, method, params: [parameter] });
  const headers = { "content-type": "application/json" };
  const { result, error } = await (await fetch(address, { method: "POST", headers, body })).json();
  return error ? error.code : result;
};

it("a prover queues batches up to its capacity, and refuses a duplicate", async () => {
  const ends = [];
  const one = await prover(undefined, () => new Promise((_, reject) => void ends.push(reject)));
  const call = asking(one.address);
  const input = (height) => {
    const block = encodeBlock(site.chain.reader.block(site.chain.reader.hashAt(BigInt(height))));
    const witness = encodeWitness({ blocks: [block], headers: [], nodes: [], codes: [] });
    return { batchNumber: "0x1", witness: Buffer.from(witness).toString("base64") };
  };
  const ids = [];
  for (const height of [1, 2, 3]) ids.push(await call("moj_sendProofInput", input(height)));
  expect(await call("moj_sendProofInput", input(2))).toBe(-32020);
  expect(await call("moj_sendProofInput", input(4))).toBe(-32021);
  expect(await call("moj_getPendingJobIds")).toEqual(ids);
  expect(await call("moj_getProof", ids[0])).toBe(null);
  ends[0](new Error("no such luck"));
  await expect.poll(() => call("moj_getProof", ids[0])).toBe(-32023);
  // A proof that failed may be requested again.
  expect(await call("moj_sendProofInput", input(1))).toBe(ids[0]);
  expect(await call("moj_sendProofInput", { batchNumber: "1", witness: "" })).toBe(-32602);
  for (const end of ends) end(new Error("over"));
  await expect.poll(() => ends.length).toBe(3);
  ends[2](new Error("over"));
  await expect.poll(() => ends.length).toBe(4);
  ends[3](new Error("over"));
  await one.stop();
});

it("a prover requires its token, if it has one", async () => {
  const [{ privateKey: key }] = randomAccounts(1);
  const options = { host: "127.0.0.1", port: 0, capacity: 1, settled: () => undefined, chainId, config, key };
  const one = await openProver({ ...options, token: "open sesame" });
  const address = `http://127.0.0.1:${one.port}`;
  const { signal } = new AbortController();
  await expect(ping(address, { token: undefined, pollMs: 1 }, signal)).rejects.toThrow("PROVER_TOKEN");
  await expect(ping(address, { token: "open", pollMs: 1 }, signal)).rejects.toThrow("401");
  await ping(address, { token: "open sesame", pollMs: 1 }, signal);
  await one.stop();
});
