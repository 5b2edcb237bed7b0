/** A prover's JSON-RPC methods. */

import { type Address, type Bytes, invalidParameters, type MethodHandler, RpcError, toHex } from "@coracle/evm";
import { encodeBatch } from "../batch/batch.ts";
import { signBatch } from "../batch/proof.ts";
import { KNOWN_RULES_METHOD, ON_CHAIN_RULES } from "../rules/rules.ts";
import { codes, jobIdOf, type ProofAnswer, type ProofInput } from "./protocol.ts";
import type { ProofQueue } from "./queue.ts";

export interface ProverKey {
  readonly key: Bytes;
  readonly account: Address;
  readonly chainId: bigint;
}

type Queue = Pick<ProofQueue, "add" | "outcome" | "pending">;
type Method = (queue: Queue, parameter: unknown, prover: ProverKey) => unknown;

const MAX_NUMBER_DIGITS = 15;

export const methods: Readonly<Record<string, Method>> = {
  moj_sendProofInput(queue, parameter) {
    const { batchNumber, witness } = (parameter ?? {}) as Partial<ProofInput>;
    const isNumber = typeof batchNumber === "string" && /^0x[0-9a-f]+$/i.test(batchNumber);
    if (!isNumber || batchNumber.length > 2 + MAX_NUMBER_DIGITS || typeof witness !== "string")
      throw invalidParameters("an object with batchNumber, in hex, and witness, in Base64, is expected");
    const bytes = Buffer.from(witness, "base64");
    const id = jobIdOf(bytes);
    const answer = queue.add({ id, number: BigInt(batchNumber), witness: bytes });
    if (answer === "taken") return id;
    if (answer === "duplicate") throw new RpcError(codes.duplicate, `these blocks are already pending as job ${id}`);
    throw new RpcError(codes.full, "the queue is full: ask another prover, or try again later");
  },
  [KNOWN_RULES_METHOD]: () => ON_CHAIN_RULES.names,
  moj_getPendingJobIds: (queue) => queue.pending,
  moj_getProof(queue, id, { key, account, chainId }): ProofAnswer | null {
    if (typeof id !== "string") throw invalidParameters("the id of a job is expected");
    const outcome = queue.outcome(id);
    if (outcome === "pending") return null;
    if (!outcome) throw new RpcError(codes.unknown, "this job is not known here: send its input again");
    if ("reason" in outcome) throw new RpcError(codes.failed, outcome.reason);
    const { kind, signature } = signBatch(outcome.batch, chainId, key);
    return { kind, batch: toHex(encodeBatch(outcome.batch)), signature: toHex(signature), prover: toHex(account) };
  },
};

/** Implements the calls in `protocol.ts`. */
export const proverMethods =
  (queue: Queue, prover: ProverKey): MethodHandler =>
  (name, params) => {
    const method = Object.hasOwn(methods, name) ? methods[name] : undefined;
    if (!method) throw new RpcError(-32601, `the method ${name.slice(0, 100)} does not exist/is not available`);
    return method(queue, Array.isArray(params) ? params[0] : undefined, prover);
  };
