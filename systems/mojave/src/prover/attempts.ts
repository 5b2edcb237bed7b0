/** Gets the proof of a batch: chooses a prover and checks its answer. */
import { pause, withTimeout } from "@coracle/base/async";
import { type Address, areEqual, type Bytes, fromHex, toHex } from "@coracle/evm";
import { type Batch, encodeBatch } from "../batch/batch.ts";
import { type Proof, proverOf } from "../batch/proof.ts";
import { codeOf, MojaveError } from "../errors.ts";
import type { WitnessStore } from "../witness/store.ts";
import { askForProof, type ProverClientOptions, ping } from "./client.ts";
import type { ProofAnswer } from "./protocol.ts";
import type { ProverPool } from "./provers.ts";

export interface AttemptContext {
  readonly provers: ProverPool;
  readonly witnesses: WitnessStore;
  readonly client: ProverClientOptions;
  /** The accounts of accepted provers. Undefined: every prover that answers is accepted. */
  readonly accounts: readonly Address[] | undefined;
}

/** The pause after a witness could not be created. The reasons, such as a full disk, don't disappear at once. */
const WITNESS_PAUSE_MS = 60_000;
/** The pause while all provers are in backoff or unknown. After that, names are resolved again. */
const NO_PROVER_PAUSE_MS = 1000;
/** After this time, another prover is asked. */
const PROOF_TIMEOUT_MS = 15 * 60_000;

/** Asks one prover. Rejects with what went wrong. The next attempt may use another prover. */
export async function attemptProof(
  { provers, witnesses, client, accounts }: AttemptContext,
  batch: Batch,
  chainId: bigint,
  signal: AbortSignal,
): Promise<Proof> {
  const address = await nextProver(provers, signal);
  const now = () => performance.now();
  // Check first that the prover answers: creating a witness can be much work, and useless without a prover.
  await provers.probe(address, () => ping(address, client, signal), now);
  const mayRebuildState = true;
  const witness = await witnesses.of(batch, signal, mayRebuildState).catch(async (error: unknown) => {
    await pause(WITNESS_PAUSE_MS, signal);
    throw error;
  });
  const deadline = withTimeout(signal, PROOF_TIMEOUT_MS);
  try {
    return await provers.use(
      address,
      async () => {
        const answer = await askForProof(address, { ...batch, witness }, client, deadline);
        const proof = checkedProof(answer, batch, chainId, accounts);
        if (typeof proof !== "string") return proof;
        throw new MojaveError("refused", `The proof of ${address} is not valid: ${proof}.`);
      },
      now,
    );
  } catch (error) {
    // If the prover can't execute the batch, the witness file may be damaged. Create it again.
    if (codeOf(error) === "invalid") await witnesses.forget(batch);
    throw error;
  }
}

async function nextProver(provers: ProverPool, signal: AbortSignal): Promise<string> {
  for (;;) {
    signal.throwIfAborted();
    const address = await provers.next(performance.now());
    if (address !== undefined) return address;
    await pause(NO_PROVER_PAUSE_MS, signal);
    if (!provers.isAnyKnown) throw new MojaveError("unreachable", "No prover in --prover.address can be reached.");
  }
}

/** The proof, or why the answer is not accepted. */
function checkedProof(
  answer: ProofAnswer,
  batch: Batch,
  chainId: bigint,
  accounts: readonly Address[] | undefined,
): Proof | string {
  const [signed, signature, claimed] = [answer.batch, answer.signature, answer.prover].map(bytesOf);
  if (answer.kind !== "signature" || !signed || !signature || !claimed) return "it is of an unknown kind";
  if (!areEqual(signed, encodeBatch(batch))) return "it is for something else than the batch on this chain";
  const proof: Proof = { kind: "signature", signature };
  const prover = proverOf(proof, batch, chainId);
  if (!prover || !areEqual(prover, claimed)) return "its signature is not the prover's";
  const isAccepted = accounts?.some((account) => areEqual(account, prover)) ?? true;
  return isAccepted ? proof : `PROVER_ACCOUNTS does not have ${toHex(prover)}`;
}

function bytesOf(hex: unknown): Bytes | undefined {
  try {
    return typeof hex === "string" ? fromHex(hex) : undefined;
  } catch {
    return undefined;
  }
}
