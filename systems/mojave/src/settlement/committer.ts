/**
 * Writes each proven batch to Bitcoin exactly once.
 *
 * What counts is the chain of transactions in Bitcoin's blocks (see `ledger.ts`). Every version of a commitment spends
 * the same output, so two versions for the same position can't both be confirmed. It is therefore always safe to sign
 * again. That is how the committer handles low fees, reorganisations, and leaders that died in the middle.
 */

import type { Bytes } from "@coracle/evm";
import { pubSchnorr } from "@scure/btc-signer/utils.js";
import { lastProven } from "../batch/proof.ts";
import type { Bitcoin } from "../bitcoin/client.ts";
import { BitcoinError } from "../bitcoin/errors.ts";
import { bitcoinKey, taprootOf } from "../bitcoin/keys.ts";
import type { Unspent } from "../bitcoin/utxos.ts";
import type { BitcoinGate } from "../leader/gate.ts";
import { generationOf } from "../leader/key-history.ts";
import { keyAt, sealingOf } from "../leader/rotation.ts";
import type { LeaderTask, Term } from "../leader/task.ts";
import { recordNames, textIn } from "../records/names.ts";
import type { Site } from "./authority.ts";
import { onSameChain } from "./same-chain.ts";
import type { Wallet } from "./sign.ts";
import { CommitmentSubmitter } from "./submitter.ts";

export interface CommitterOptions {
  readonly bitcoin: Bitcoin;
  /** Confirmations before a commitment counts as settled, and before coins may pay for one. Default: 6. */
  readonly confirmations?: number;
  /** The highest fee rate allowed, in satoshis per virtual byte. Default: 200. */
  readonly maxFeeRate?: number;
  /** How often to check Bitcoin. Default: 5 s. */
  readonly pollMs?: number;
  /** Is told once Bitcoin has been read. */
  readonly gate?: BitcoinGate | undefined;
  /** Says why the node may lack the newest blocks, and what to do. Asked only while the gate is closed. */
  readonly findLag?: (() => Promise<string | undefined>) | undefined;
  readonly site?: Site | undefined;
  /** Searches the node's unspent outputs for an earlier rollup with the same key, or with one of the `vaults`. */
  readonly unspentAt?: (scripts: readonly Bytes[], signal: AbortSignal) => Promise<readonly Unspent[]>;
  readonly vaults?: readonly Bytes[];
}

export const DEFAULT_CONFIRMATIONS = 6;
/**
 * @limit mojave: the Bitcoin fee rate, in sat/vB (`BITCOIN_MAX_FEE_RATE`) | commitments and payouts wait for lower fees
 */
export const DEFAULT_MAX_FEE_RATE = 200;
const DEFAULT_POLL_MS = 5000;
/** While blocks wait for the first reading. */
const GATE_POLL_MS = 1000;

/** The committer's wallet on a chain of Bitcoin. It is derived from the sequencers' key. */
export function committerWallet(sequencersKey: Uint8Array, chain: string): Wallet {
  const key = bitcoinKey(sequencersKey, "commitments");
  return { key, publicKey: pubSchnorr(key), ...taprootOf(key, chain) };
}

/** The wallet of the sequencers' newest key, with those of the earlier ones. */
export function walletOf(term: Pick<Term, "key" | "records">, chain: string): Wallet {
  const { key, keyHistory } = sealingOf(term);
  const former: (Wallet | undefined)[] = [];
  for (let generation = 0; generation < generationOf(keyHistory); generation++) {
    const earlier = keyAt(term.records, generation);
    former.push(earlier && { ...committerWallet(earlier, chain), former: [...former] });
  }
  return { ...committerWallet(key, chain), former };
}

export function createCommitter(options: CommitterOptions): LeaderTask {
  const { confirmations = DEFAULT_CONFIRMATIONS, maxFeeRate = DEFAULT_MAX_FEE_RATE } = options;
  const { pollMs = DEFAULT_POLL_MS, gate, findLag, site, vaults = [] } = options;
  const submitterOptions = { confirmations, maxFeeRate, site, vaults, onAgreed: () => gate?.hasRead("commitments") };
  return {
    name: "committer",
    isVital: false,
    async run(term) {
      const bitcoin = onSameChain(options.bitcoin, term);
      const unspentAt = async (scripts: readonly Bytes[]) => (await options.unspentAt?.(scripts, term.signal)) ?? [];
      let submitter: CommitmentSubmitter | undefined;
      const round = async (): Promise<string | undefined> => {
        const replaced = textIn(term.records, recordNames.replaced);
        if (replaced) return replaced;
        const lag = gate && !gate.isOpen && (await findLag?.());
        if (lag) return `The Bitcoin node may be behind: ${lag}.`;
        if (!submitter?.isCurrent) {
          const { chain } = await bitcoin.tip();
          submitter = new CommitmentSubmitter(term, bitcoin, walletOf(term, chain), { ...submitterOptions, unspentAt });
        }
        return submitter.round();
      };
      try {
        while (!term.signal.aborted) {
          const problem = await round().catch(bitcoinErrorText);
          if (problem) gate?.cannotRead("commitments", problem);
          if (!term.signal.aborted) await recordProblem(problem, term);
          await pause(term, gate && !gate.isOpen ? Math.min(pollMs, GATE_POLL_MS) : pollMs);
        }
      } catch (error) {
        if (!term.signal.aborted) throw error;
      }
    },
  };
}

/** Records the problem, so that every sequencer's status shows it. */
async function recordProblem(problem: string | undefined, { records, record, logger }: Term): Promise<void> {
  if (problem === textIn(records, recordNames.settlementProblem)) return;
  if (problem) logger.warn("commitments wait", { reason: problem });
  else logger.info("commitments go on");
  await record([[recordNames.settlementProblem, problem ? Buffer.from(problem) : undefined]]);
}

/** Reports an error of the Bitcoin node as a problem, to be retried. Any other error fails the task. */
function bitcoinErrorText(error: unknown): string {
  if (error instanceof BitcoinError) return error.message;
  throw error;
}

/** Waits until Bitcoin should be checked again, or until the next proof arrives. */
async function pause(term: Term, maxMs: number): Promise<void> {
  const next = recordNames.proof(lastProven(term.records) + 1n);
  const end = performance.now() + maxMs;
  for (let left = maxMs; left > 0 && !term.signal.aborted; left = end - performance.now()) {
    await term.nextChange(left);
    if (term.records.get(next)) return;
  }
}
