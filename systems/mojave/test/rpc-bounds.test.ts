/** Walks mojave's own methods of JSON-RPC. Each needs a row here, with a check of what bounds its bytes and its time. */
import { encodeRlp, encodeWitness } from "@coracle/evm";
import { expect, it } from "vitest";
import { namespaces } from "../src/options/rpc.ts";
import { methods, proverMethods } from "../src/prover/methods.ts";
import { ProofQueue } from "../src/prover/queue.ts";
import { submissionMethods } from "../src/sequencer/methods.ts";

const sequencer = submissionMethods({ take: async (raw) => raw.map(() => ({ hash: new Uint8Array(32) })) });

/** A prover with room for two jobs, which never end. */
function prover() {
  const execute = () => new Promise<never>(() => undefined);
  const queue = new ProofQueue({ capacity: 2, maxBytes: 1_000, limitMs: 1_000, execute, settled: () => undefined });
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

const BOUNDS: Readonly<Record<string, () => Promise<void> | void>> = {
  moj_time: async () => expect(await sequencer.call("moj_time", [])).toBeTypeOf("number"),
  moj_takeTransactions: async () => {
    const take = (count: number) => sequencer.call("moj_takeTransactions", [Array(count).fill("0x02")]);
    expect(await take(1_000)).toHaveLength(1_000);
    await expect(take(1_001)).rejects.toThrow("at most 1000");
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
  expect(Object.keys(BOUNDS).sort()).toEqual([...sequencer.methods, ...Object.keys(methods)].sort());
});

it.each(Object.entries(BOUNDS))("the JSON-RPC method %s stays within its resource limit", (_, check) => check());

it("a list of JSON-RPC namespaces with an unknown name is refused", () => {
  expect(namespaces("eth, net")).toEqual(["eth", "net"]);
  expect(() => namespaces("eth,trace")).toThrow("Expected some of debug,eth,");
});
