/** Sends a batch to one prover and gets the proof. */
import { setTimeout as pause } from "node:timers/promises";
import { encodeRequest, JsonRpcError, type JsonRpcResponse, jsonRpc } from "@coracle/base/json-rpc";
import { type Bytes, toQuantity } from "@coracle/evm";
import { MojaveError, messageOf } from "../errors.ts";
import { bearerHeader } from "../options/token.ts";
import { calls, codes, jobIdOf, type ProofAnswer, type ProofInput } from "./protocol.ts";

export interface ProverClientOptions {
  readonly token?: string | undefined;
  /** How often to ask whether the proof is ready, in milliseconds. */
  readonly pollMs: number;
}

type Body = string | ReadableStream<Uint8Array>;

/** More than the list of jobs of a full queue. */
const MAX_ANSWER_BYTES = 1 << 20;
const REQUEST_TIMEOUT_MS = 10_000;
/** The time allowed for sending a witness. */
const SEND_TIMEOUT_MS = 120_000;

/** Rejects with `unreachable` unless there is a prover at this address. */
export async function ping(address: string, { token }: ProverClientOptions, signal: AbortSignal): Promise<void> {
  const { error } = await call(
    address,
    { body: encodeRequest(calls.pending), token, timeoutMs: REQUEST_TIMEOUT_MS },
    signal,
  );
  if (error) throw new MojaveError("unreachable", `${address} is not a prover: ${error.message}`);
}

/**
 * Resolves with the prover's answer, which the caller must check. A batch that an earlier leader has already sent there
 * is not sent again.
 *
 * Rejects with `unreachable` if the prover is silent, full or has forgotten the job, and with `invalid` if it could not
 * execute the batch.
 */
export async function askForProof(
  address: string,
  { number, witness }: { readonly number: bigint; readonly witness: Bytes },
  { token, pollMs }: ProverClientOptions,
  signal: AbortSignal,
): Promise<ProofAnswer> {
  const send = (body: Body, timeoutMs = REQUEST_TIMEOUT_MS) => call(address, { body, token, timeoutMs }, signal);
  const proofRequest = encodeRequest(calls.proof, [jobIdOf(witness)]);
  let { result, error } = await send(proofRequest);
  // Send the witness only if the prover lacks the job or has failed it. A null result means "not ready yet".
  if (error?.code === codes.unknown || error?.code === codes.failed) {
    ({ error } = await send(ReadableStream.from(requestPieces(number, witness)), SEND_TIMEOUT_MS));
    result = null;
    if (error?.code === codes.duplicate) error = undefined;
  }
  while (!error && result === null) {
    await pause(pollMs, undefined, { signal });
    ({ result, error } = await send(proofRequest));
  }
  if (!error) return result as ProofAnswer;
  const code = error.code === codes.failed ? "invalid" : "unreachable";
  throw new MojaveError(code, `The prover ${address} returned no proof: ${error.message}`);
}

/** A multiple of three bytes, so that Base64 has no padding between pieces. */
const PIECE_BYTES = 3 << 18;

/** Yields the request in pieces. Creating it as a single text would block the leader's thread. */
function* requestPieces(batchNumber: bigint, witness: Bytes): Generator<Uint8Array> {
  const input: ProofInput = { batchNumber: toQuantity(batchNumber), witness: "" };
  // The witness is the request's last string, so its Base64 goes before the last quote.
  const requestText = encodeRequest(calls.send, [input]);
  const end = requestText.lastIndexOf('"');
  yield Buffer.from(requestText.slice(0, end));
  for (let offset = 0; offset < witness.length; offset += PIECE_BYTES)
    yield Buffer.from(Buffer.from(witness.subarray(offset, offset + PIECE_BYTES)).toString("base64"));
  yield Buffer.from(requestText.slice(end));
}

async function call(
  address: string,
  { body, token, timeoutMs }: { readonly body: Body; readonly token: string | undefined; readonly timeoutMs: number },
  signal: AbortSignal,
): Promise<JsonRpcResponse> {
  try {
    const client = jsonRpc(address, { timeoutMs, maxResponseBytes: MAX_ANSWER_BYTES, headers: bearerHeader(token) });
    const response = await client.send(body, signal);
    if (response.status === 200) return response;
    throw new MojaveError("unreachable", `status ${response.status}: ${response.error?.message}`);
  } catch (cause) {
    const why =
      cause instanceof JsonRpcError && cause.body ? `status ${cause.status}: ${cause.body}` : messageOf(cause);
    throw new MojaveError("unreachable", `The prover ${address} does not answer: ${why}`, { cause });
  }
}
