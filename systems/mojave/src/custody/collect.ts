/**
 * Collects a threshold of signatures for a bridge transaction. All signers are asked at once, so a slow or dishonest
 * one causes no delay.
 */
import { anySignal, pause } from "@coracle/base/async";
import type { Bytes } from "@coracle/evm";
import { schnorr } from "@noble/curves/secp256k1.js";
import type { YieldNow } from "../bridge/ledger/draft.ts";
import { MojaveError, messageOf } from "../errors.ts";
import type { VaultInput } from "./inputs.ts";
import { printable, type RemoteSigner, type SignRequest } from "./protocol.ts";

export interface CollectOptions<Request = SignRequest> {
  readonly signers: readonly RemoteSigner<Request>[];
  readonly timeoutMs: number;
  readonly yieldNow: YieldNow;
  readonly signal: AbortSignal;
}

/** By the public key: its valid signature for each input whose vault has the key. */
export type Signatures = ReadonlyMap<string, readonly (Bytes | undefined)[]>;

const MAX_REASON_LENGTH = 200;
const RETRY_MS = 1_000;

/** Rejects with `refused`, and each signer's reason, if too few sign in time. */
export async function collect<Request>(
  options: CollectOptions<Request>,
  request: Request,
  inputs: readonly VaultInput[],
): Promise<Signatures> {
  const { signers, timeoutMs } = options;
  const signatures = new Map<string, readonly (Bytes | undefined)[]>();
  const quorums = [...new Set(inputs.flatMap(({ vault }) => vault.quorum ?? []))];
  const isComplete = () =>
    quorums.every(({ threshold, keys }) => keys.filter((key) => signatures.has(key)).length >= threshold);
  if (isComplete()) return signatures;
  const done = new AbortController();
  const signal = anySignal([options.signal, done.signal]);
  const ended = new Promise((resolve) => signal.addEventListener("abort", resolve, { once: true }));
  const reasons = new Map(signers.map((signer) => [signer, `no answer within ${timeoutMs} ms`]));
  const unanswered = new Set(signers);
  // Retry a signer that refused, since it may only lag, for as long as another has not answered.
  const requestFrom = async (signer: RemoteSigner<Request>) => {
    for (let hasSigned = false; !hasSigned && !signal.aborted;) {
      try {
        signatures.set(...(await verifyAnswer(await signer.sign(request, signal), inputs, { ...options, signal })));
        reasons.set(signer, "has signed");
        hasSigned = true;
      } catch (error) {
        if (!signal.aborted) reasons.set(signer, printable(messageOf(error), MAX_REASON_LENGTH));
      }
      unanswered.delete(signer);
      if (isComplete() || unanswered.size === 0) done.abort();
      else if (!hasSigned) await pause(RETRY_MS, signal);
    }
  };
  const timer = setTimeout(() => done.abort(), timeoutMs);
  if (!signal.aborted) await Promise.race([Promise.all(signers.map(requestFrom)), ended]);
  clearTimeout(timer);
  done.abort();
  options.signal.throwIfAborted();
  if (isComplete()) return signatures;
  const details = Array.from(reasons, ([{ name }, reason]) => `${name}: ${reason}`).join("; ") || "none is configured";
  throw new MojaveError("refused", `too few signers sign (${details})`);
}

async function verifyAnswer(
  answer: unknown,
  inputs: readonly VaultInput[],
  { yieldNow, signal }: CollectOptions<never>,
) {
  const { refusal, key, signatures } = (answer ?? {}) as Record<string, unknown>;
  if (typeof refusal === "string") throw new MojaveError("refused", refusal);
  const isMember = ({ vault }: VaultInput) => vault.quorum?.keys.includes(key as string);
  if (typeof key !== "string" || !Array.isArray(signatures) || !inputs.some(isMember))
    throw new MojaveError("invalid", "its answer has no signatures by a key of the vault");
  const valid: (Bytes | undefined)[] = [];
  for (const [index, input] of inputs.entries()) {
    await yieldNow();
    signal.throwIfAborted();
    const signature = isMember(input) ? signatureIn(signatures[index]) : undefined;
    if (isMember(input) && !(signature && schnorr.verify(signature, input.hash, Buffer.from(key, "hex"))))
      throw new MojaveError("invalid", "its signature is not valid");
    valid.push(signature);
  }
  return [key, valid] as const;
}

const signatureIn = (text: unknown): Bytes | undefined =>
  typeof text === "string" && /^[0-9a-f]{128}$/.test(text) ? Buffer.from(text, "hex") : undefined;
