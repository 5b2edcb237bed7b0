/** The leader's task that has each batch executed by a prover and records the proof. Blocks never wait for it. */
import { setImmediate as turn } from "node:timers/promises";
import { type Address, toHex } from "@coracle/evm";
import { type Batch, batchOf } from "../batch/batch.ts";
import { encodeProof, lastProven, type Proof, proverOf } from "../batch/proof.ts";
import { codeOf, messageOf } from "../errors.ts";
import type { LeaderTask, Term } from "../leader/task.ts";
import { recordNames } from "../records/names.ts";
import { type WitnessMaker, WitnessStore } from "../witness/store.ts";
import { type AttemptContext, attemptProof } from "./attempts.ts";
import { ProverPool, proverAddresses, type Resolve } from "./provers.ts";

export interface ProofCoordinatorOptions {
  /** URLs separated by commas. A host name stands for all its addresses. */
  readonly provers: string;
  /** The token that the provers require; see `readSecret`. */
  readonly token?: string | undefined;
  /** The accounts of accepted provers. Default: every prover at those addresses is accepted. */
  readonly accounts?: readonly Address[] | undefined;
  /** A folder that contains nothing but witnesses. */
  readonly dir: string;
  /** Creates the witness of a batch's blocks, as `witnessOf` does. */
  readonly makeWitness: WitnessMaker;
  /** How often to ask whether a proof is ready, in milliseconds. Default: 500. */
  readonly pollMs?: number;
  readonly resolve?: Resolve;
}

/** Maximum number of batches being proven at once. */
const WINDOW = 4n;
const IDLE_MS = 10_000;
/** Batches to read before yielding to the event loop. Without a prover, 864 unproven batches accumulate per day. */
const BATCHES_IN_TURN = 1000;

/** Throws `config` if an address is invalid. */
export function createProofCoordinator(options: ProofCoordinatorOptions): LeaderTask {
  const { provers, resolve, dir, makeWitness, token, accounts, pollMs = 500 } = options;
  const attempts: AttemptContext = {
    provers: new ProverPool(proverAddresses(provers), resolve),
    witnesses: new WitnessStore({ dir, make: makeWitness }),
    client: { token, pollMs },
    accounts,
  };
  return { name: "proofs", isVital: false, run: (term) => new ProofCoordinator(attempts, term).run() };
}

/** The work of one term. Proofs are recorded in the order of their batches, so the last one shows where to continue. */
class ProofCoordinator {
  readonly #attempts: AttemptContext;
  readonly #term: Term;
  /** The proofs that are not recorded yet, by the number of their batch. Undefined while a prover is working on it. */
  readonly #proofs = new Map<bigint, Proof | undefined>();
  readonly #work = new Set<Promise<void>>();
  #wake = (): void => undefined;
  readonly #stopping = new AbortController();
  readonly #signal: AbortSignal;

  constructor(attempts: AttemptContext, term: Term) {
    this.#attempts = attempts;
    this.#term = term;
    this.#signal = AbortSignal.any([term.signal, this.#stopping.signal]);
  }

  async run(): Promise<void> {
    const { records, nextChange } = this.#term;
    const signal = this.#signal;
    const preparing = this.#prepareWitnesses();
    try {
      for (let next = lastProven(records) + 1n; !signal.aborted;) {
        for (let number = next; number < next + WINDOW; number++) this.#startProving(number);
        const proof = this.#proofs.get(next);
        if (proof) {
          await this.#record(next, proof);
          this.#proofs.delete(next);
          next++;
        } else {
          const woken = new Promise<void>((resolve) => {
            this.#wake = resolve;
          });
          await Promise.race([woken, nextChange(IDLE_MS)]);
        }
      }
    } finally {
      // End the other work here too, because a refused record also leads here, and then the task is started again.
      this.#stopping.abort();
      await Promise.all([preparing, ...this.#work]);
    }
  }

  #startProving(number: bigint): void {
    const batch = this.#proofs.has(number) ? undefined : batchOf(this.#term.records, number);
    if (!batch) return;
    this.#proofs.set(number, undefined);
    const work = this.#prove(batch).then((proof) => {
      this.#proofs.set(number, proof);
      this.#work.delete(work);
      this.#wake();
    });
    this.#work.add(work);
  }

  async #record(number: bigint, proof: Proof): Promise<void> {
    const { record, records, logger, chain, epoch } = this.#term;
    await record([[recordNames.proof(number), encodeProof(proof)]]);
    const batch = batchOf(records, number) as Batch;
    const prover = proverOf(proof, batch, chain.forks.chainId) as Address;
    logger.info("a batch is proven", { batch: String(number), kind: proof.kind, prover: toHex(prover), epoch });
    await this.#attempts.witnesses.forget(batch);
  }

  /** Creates the witness of each batch early, even if there are no provers. */
  async #prepareWitnesses(): Promise<void> {
    const { records, nextChange, logger, chain } = this.#term;
    const { witnesses } = this.#attempts;
    const signal = this.#signal;
    const unproven: Batch[] = [];
    let number = lastProven(records) + 1n;
    for (let batch = batchOf(records, number); batch; batch = batchOf(records, number + BigInt(unproven.length)))
      if (unproven.push(batch) % BATCHES_IN_TURN === 0) await turn();
    await witnesses.keepOnly(unproven);
    // Skip batches whose state is pruned: each attempt starts a thread, and delays others until theirs is pruned too.
    const { oldest } = chain.stateHistory;
    number += BigInt(unproven.findLastIndex(({ first }) => first <= oldest) + 1);
    while (!signal.aborted) {
      const batch = batchOf(records, number);
      if (!batch) {
        await nextChange(IDLE_MS);
        continue;
      }
      number++;
      if (batch.number <= lastProven(records)) continue;
      const mayRebuildState = false;
      await witnesses.of(batch, signal, mayRebuildState).catch((error: unknown) => {
        // The state before an earlier leader's batch may be pruned. It is rebuilt only once a prover is there.
        if (!signal.aborted && codeOf(error) !== "unknown-state")
          logger.error("a witness can't be made", { batch: String(batch.number), reason: messageOf(error) });
      });
    }
  }

  /** Tries until there is a proof. Undefined if the term ends first. */
  async #prove(batch: Batch): Promise<Proof | undefined> {
    const logged = new Set<string>();
    while (!this.#signal.aborted) {
      try {
        return await attemptProof(this.#attempts, batch, this.#term.chain.forks.chainId, this.#signal);
      } catch (error) {
        const reason = messageOf(error);
        // Log each reason only once per batch, since a prover may be unavailable for days.
        if (!this.#signal.aborted && !logged.has(reason))
          this.#term.logger.warn("a batch is not proven yet", { batch: String(batch.number), reason });
        logged.add(reason);
      }
    }
    return undefined;
  }
}
