/**
 * The thread that `witnessOf` starts. It never yields to the event loop while it reads the chain's states, so all of
 * them are from the same moment.
 */
import { join } from "node:path";
import { parentPort, workerData } from "node:worker_threads";
import { EvmError } from "../errors.ts";
import { ForkSchedule } from "../forks/schedule.ts";
import { loadFastCurves } from "../precompiles/fast.ts";
import { openStateStore, type StateStore } from "../state/store.ts";
import { encodeWitness } from "../witness/witness.ts";
import { makeWitness } from "./make-witness.ts";
import { StoredChain } from "./reader.ts";
import { beginAtCheckpoint, rebuildState } from "./rebuild-state.ts";
import { ChainStore } from "./store.ts";
import type { WitnessAnswer, WorkerOptions } from "./witness-thread.ts";

const MAX_BYTES = 256 * 1024 * 1024;

const { dir, config, maxBytes = MAX_BYTES, rebuild, stop, ...range } = workerData as WorkerOptions;

async function answer(): Promise<WitnessAnswer> {
  const forks = ForkSchedule.from(config);
  const states = openStateStore({ dir: join(dir, "state"), readOnly: true });
  const chain = new StoredChain(new ChainStore(join(dir, "blocks"), { isReadOnly: true }), states, forks);
  const make = (states: StateStore) => encodeWitness(makeWitness({ chain, states }, range, { forks, maxBytes }));
  try {
    return { witness: make(states) };
  } catch (error) {
    if (!(error instanceof EvmError)) throw error;
    const { code, message } = error;
    if (code !== "unknown-state" || !rebuild || !chain.hashAt(range.last)) return { code, message };
  }
  try {
    await beginAtCheckpoint(chain, range.first - 1n, rebuild);
    const isStopped = () => Atomics.load(stop, 0) === 1;
    return { witness: make(rebuildState(chain, range.first - 1n, { ...rebuild, isStopped })) };
  } catch (error) {
    if (error instanceof EvmError) return { code: error.code, message: error.message };
    throw error;
  }
}

await loadFastCurves();
parentPort?.postMessage(await answer());
