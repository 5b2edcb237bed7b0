/** Configures the leader's task that gets batches proven. */

import { existsSync } from "node:fs";
import { rm } from "node:fs/promises";
import { join } from "node:path";
import { createPace, damageIn } from "@coracle/base/integrity";
import { checkLmdbFile } from "@coracle/base/lmdb";
import { type Address, type Chain, fromHex, WitnessThread } from "@coracle/evm";
import { MojaveError } from "../errors.ts";
import type { LeaderTask } from "../leader/task.ts";
import type { Network } from "../network/network.ts";
import { readSecret } from "../options/token.ts";
import type { Checkpoints } from "../records/checkpoints.ts";
import { createProofCoordinator } from "./coordinator.ts";

export interface ProofTaskOptions {
  /** The value of `--prover.address`. */
  readonly provers: string;
  /** The sequencer's folder, and the folder of the chain in it. */
  readonly dir: string;
  readonly chainDir: string;
  readonly chain: Pick<Chain, "settled">;
  readonly checkpoints: Pick<Checkpoints, "upTo" | "fileOf">;
  readonly network: Pick<Network, "genesis">;
}

/**
 * Creates the proof coordinator with the sequencer's settings. `PROVER_TOKEN` is the token that the provers require.
 * `PROVER_ACCOUNTS` names the accepted provers. Throws `config`.
 */
export function proofTask(options: ProofTaskOptions): LeaderTask {
  const { provers, dir, chainDir, chain, checkpoints, network } = options;
  const { genesis } = network;
  const thread = new WitnessThread({ dir: chainDir, config: genesis.config });
  // This state is only a cache, and is never synced. So it is checked before its first use, and deleted if damaged.
  const rebuiltDir = join(dir, "rebuilt");
  let isChecked = !existsSync(join(rebuiltDir, "data.mdb"));
  const discardIfDamaged = async (error: unknown): Promise<never> => {
    if (damageIn(error)?.file.startsWith(rebuiltDir)) {
      await thread.stop();
      await rm(rebuiltDir, { recursive: true, force: true });
      isChecked = true;
    }
    throw error;
  };
  const coordinator = createProofCoordinator({
    provers,
    token: readSecret("PROVER_TOKEN"),
    accounts: accountsIn(process.env.PROVER_ACCOUNTS),
    dir: join(dir, "witnesses"),
    makeWitness: async ({ first, last }, signal, mayRebuild) => {
      await chain.settled();
      const base = checkpoints.upTo(first - 1n);
      const checkpoint = base === undefined ? undefined : checkpoints.fileOf(base);
      const rebuild = mayRebuild ? { dir: rebuiltDir, genesis, checkpoint } : undefined;
      if (!isChecked) await checkLmdbFile(rebuiltDir, { pace: createPace(1, signal) }).catch(discardIfDamaged);
      isChecked = true;
      return thread.make({ first, last, rebuild }, signal).catch(discardIfDamaged);
    },
  });
  return { ...coordinator, run: (term) => coordinator.run(term).finally(() => thread.stop()) };
}

function accountsIn(list = ""): readonly Address[] | undefined {
  const names = list.split(/[\s,]+/).filter(Boolean);
  if (names.length === 0) return undefined;
  return names.map((name) => {
    if (/^0x[0-9a-f]{40}$/i.test(name)) return fromHex(name);
    throw new MojaveError(
      "config",
      `PROVER_ACCOUNTS: ${name.slice(0, 100)} is not an account. Write 0x and 40 digits.`,
    );
  });
}
