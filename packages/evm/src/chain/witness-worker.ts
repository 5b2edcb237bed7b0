/**
 * The thread of a `WitnessThread`. It never yields to the event loop while it reads the chain's states, so all of
 * them are from the same moment.
 */
import { join } from "node:path";
import { parentPort, workerData } from "node:worker_threads";
import { serveJobs } from "@coracle/base/threads";
import { EvmError } from "../errors.ts";
import { ForkSchedule } from "../forks/schedule.ts";
import { loadFastCurves } from "../precompiles/fast.ts";
import { openStateStore, type StateStore } from "../state/store.ts";
import { encodeWitness } from "../witness/witness.ts";
import { makeWitness } from "./make-witness.ts";
import { StoredChain } from "./reader.ts";
import { beginAtCheckpoint, rebuildState } from "./rebuild-state.ts";
import { ChainStore } from "./store.ts";
import type { WitnessAnswer, WitnessChain, WitnessJob } from "./witness-thread.ts";

const MAX_BYTES = 256 * 1024 * 1024;
/** A larger witness leaves so much garbage that the thread's memory is worth more than the time to start again. */
const MAX_REUSE_BYTES = 16 << 20;

const { dir, config } = workerData as WitnessChain;
const forks = ForkSchedule.from(config);
const states = openStateStore({ dir: join(dir, "state"), readOnly: true });
const store = new ChainStore(join(dir, "blocks"), { isReadOnly: true });
const chain = new StoredChain(store, states, forks);

async function answer({ maxBytes = MAX_BYTES, rebuild, stop, ...range }: WitnessJob): Promise<WitnessAnswer> {
  store.refresh();
  states.refresh();
  const make = (states: StateStore) => encodeWitness(makeWitness({ chain, states }, range, { forks, maxBytes }));
  try {
    const witness = make(states);
    return { witness, isReusable: witness.length <= MAX_REUSE_BYTES };
  } catch (error) {
    if (!(error instanceof EvmError)) throw error;
    const { code, message } = error;
    if (code !== "unknown-state" || !rebuild || !chain.hashAt(range.last)) return { code, message };
  }
  try {
    await beginAtCheckpoint(chain, range.first - 1n, rebuild);
    const isStopped = () => Atomics.load(stop, 0) === 1;
    // Only the thread's end closes the rebuilt state.
    return { witness: make(rebuildState(chain, range.first - 1n, { ...rebuild, isStopped })), isReusable: false };
  } catch (error) {
    if (error instanceof EvmError) return { code: error.code, message: error.message };
    throw error;
  }
}

void loadFastCurves().then(() => serveJobs(async (job: WitnessJob) => parentPort?.postMessage(await answer(job))));
