/** Walks mojave's own methods of JSON-RPC. Each needs a row here, with a check of what bounds its bytes and its time. */

import { jsonRpc } from "@coracle/base/json-rpc";
import { encodeRlp, encodeWitness } from "@coracle/evm";
import { expect, it, onTestFinished, vi } from "vitest";
import type { RollupView } from "../src/bridge/ledger/rollup.ts";
import { withTransfers } from "../src/bridge/status/methods.ts";
import { withDeposits } from "../src/deposits/methods.ts";
import { EXIT_METHODS } from "../src/exit/protocol.ts";
import { namespaces } from "../src/options/rpc.ts";
import { methods, proverMethods } from "../src/prover/methods.ts";
import { ProofQueue } from "../src/prover/queue.ts";
import { submissionMethods } from "../src/sequencer/methods.ts";
import { methodsOver } from "../src/sequencer/reads.ts";
import { serveExit, serveSigner, METHODS as signerMethods } from "../src/signer/server.ts";
import { Signer } from "../src/signer/signer.ts";
import { memoryRecords } from "./support/records.ts";

const never = () => new Promise<never>(() => undefined);
const withStalledDeposits = (others) => withDeposits(others, { addressFor: never, findOne: never }, () => undefined);

const queuesFifty = (method: string) => async () => {
  const { call } = withStalledDeposits({ methods: [] });
  const calls = Array.from({ length: 51 }, (_, index) => call(method, []).catch(({ code }) => [index, code]));
  expect(await Promise.race(calls)).toEqual([50, -32005]);
};

/** A million blocks, in which no withdrawal can be found. */
const rollup = { head: () => 1_000_000n, count: () => 1n, withdrawalsAt: vi.fn(() => []) };
const sequencer = withTransfers(
  withStalledDeposits(submissionMethods({ take: async (raw) => raw.map(() => ({ hash: new Uint8Array(32) })) })),
  { records: memoryRecords(), rollup: rollup as unknown as RollupView },
);
const reads = methodsOver({} as never, memoryRecords() as never);

/** A signer that has not read Bitcoin yet, and a client of its port. */
async function signer() {
  const service = new Signer({ key: { publicKey: "own" } } as never);
  const listener = await serveSigner(service, { host: "127.0.0.1", port: 0, token: undefined });
  onTestFinished(() => listener.close());
  return { service, client: jsonRpc(`http://127.0.0.1:${listener.port}`, { timeoutMs: 60_000 }) };
}

/** A prover with room for two jobs, which never end. */
function prover() {
  const execute = () => new Promise<never>(() => undefined);
  const queue = new ProofQueue({ capacity: 2, maxBytes: 1_000, timeoutMs: 1_000, execute, settled: () => undefined });
  const call = proverMethods(queue, { key: new Uint8Array(32), account: new Uint8Array(20), chainId: 1n });
  const send = (bytes: number) => {
    const witness = encodeWitness({
      blocks: [encodeRlp([[new Uint8Array(bytes)]])],
      headers: [],
      nodes: [],
      codes: [],
    });
    return call("moj_sendProofInput", [{ batchNumber: "0x1", witness: Buffer.from(witness).toString("base64") }]);
  };
  return { ask: call, send };
}

/** Its requests are small, and few of them wait. */
async function checkExitMethod(name: string, method: string) {
  const service = new Signer({} as never).exitService();
  const listener = await serveExit(service, { host: "127.0.0.1", port: 0 });
  onTestFinished(() => listener.close());
  const client = jsonRpc(`http://127.0.0.1:${listener.port}`, { timeoutMs: 60_000 });
  expect(await client.call(method, [])).toHaveProperty("refusal");
  await expect(client.call("moj_sign", [])).rejects.toThrow("does not exist");
  await expect(client.call(method, ["x".repeat(4 << 10)])).rejects.toMatchObject({ status: 413 });
  const answers = await Promise.all(Array.from({ length: 17 }, () => service[name]()));
  expect(answers.at(-1)).toEqual({ refusal: "it has too many requests" });
}

const BOUNDS: Readonly<Record<string, () => Promise<void> | void>> = {
  moj_getKnownRules: () => expect(reads.moj_getKnownRules([]).length).toBeLessThanOrEqual(32),
  ...Object.fromEntries(
    Object.entries(EXIT_METHODS).map(([name, method]) => [method, () => checkExitMethod(name, method)]),
  ),
  moj_time: () => expect(reads.moj_time([])).toBeTypeOf("number"),
  moj_takeTransactions: async () => {
    const take = (count: number) => sequencer.call("moj_takeTransactions", [Array(count).fill("0x02")]);
    expect(await take(1_000)).toHaveLength(1_000);
    await expect(take(1_001)).rejects.toThrow("at most 1000");
  },
  // It looks records up, and searches only so many blocks for a withdrawal that has none.
  moj_getTransfers: async () => {
    await expect(sequencer.call("moj_getTransfers", ["0"])).rejects.toThrow("has not recorded this withdrawal");
    expect(rollup.withdrawalsAt).toHaveBeenCalledTimes(1_000);
  },
  moj_getDepositAddress: queuesFifty("moj_getDepositAddress"),
  moj_findDeposit: queuesFifty("moj_findDeposit"),
  // It answers from memory.
  moj_getSignerStatus: async () => {
    const { client } = await signer();
    expect(await client.call("moj_getSignerStatus", [])).toMatchObject({ key: "own" });
    await expect(client.call("moj_getSignerStatus", ["x".repeat(48 << 10)])).rejects.toMatchObject({ status: 413 });
  },
  moj_sign: async () => {
    const { client, service } = await signer();
    const sign = (length: number) =>
      client.call("moj_sign", [
        { kind: "payout", numbers: [...Array(length).keys()], feeRate: 1, txid: "0".repeat(64) },
      ]);
    expect(await sign(100)).toHaveProperty("refusal");
    await expect(sign(101)).rejects.toThrow("at most 100");
    const answers = await Promise.all(
      Array.from({ length: 5 }, () => service.sign({ kind: "accept", address: "any" })),
    );
    expect(answers[4]).toEqual({ refusal: "it has too many requests" });
  },
  moj_sendProofInput: () => {
    const { send } = prover();
    send(600);
    expect(() => send(601)).toThrow("the queue is full");
  },
  moj_getPendingJobIds: () => {
    const { ask: call, send } = prover();
    const ids = [send(2), send(3)];
    expect(() => send(4)).toThrow("the queue is full");
    expect(call("moj_getPendingJobIds", [])).toEqual(ids);
  },
  // It looks one job up, and never waits for it.
  moj_getProof: () => {
    const { ask: call, send } = prover();
    expect(call("moj_getProof", [send(2)])).toBeNull();
  },
};

it("every JSON-RPC method has a test of its resource limit", () => {
  expect(Object.keys(BOUNDS).sort()).toEqual(
    [
      ...new Set([
        ...sequencer.methods,
        ...Object.keys({ ...reads, ...methods }),
        ...signerMethods.keys(),
        ...Object.values(EXIT_METHODS),
      ]),
    ].sort(),
  );
});

it.each(Object.entries(BOUNDS))("the JSON-RPC method %s stays within its resource limit", (_, check) => check());

it("a list of JSON-RPC namespaces with an unknown name is refused", () => {
  expect(namespaces("eth, net")).toEqual(["eth", "net"]);
  expect(() => namespaces("eth,trace")).toThrow("Expected some of debug,eth,");
});
