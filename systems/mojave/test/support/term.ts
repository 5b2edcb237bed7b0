/** A term of leadership, for testing a single task. What it records takes effect at once. */
import { type Chain, type DevelopmentAccount, developmentGenesis, openChain, randomAccounts } from "@coracle/evm";
import { silentLogger } from "@coracle/pod";
import { withWithdrawals } from "../../src/bridge/withdrawals/withdrawals.ts";
import type { Term } from "../../src/leader/task.ts";
import type { RecordStore } from "../../src/records/records.ts";
import { memoryRecords } from "./records.ts";

export interface TestTerm extends Term {
  readonly records: RecordStore;
  /** Ends the term. The next one has the same chain, records and key. */
  end(): void;
  next(): TestTerm;
}

/** Creates a temporary chain on which these accounts have coins. */
export async function testChain(dir: string, accounts: readonly DevelopmentAccount[] = []): Promise<Chain> {
  const genesis = developmentGenesis({
    chainId: 1729n,
    accounts,
    balance: 10n ** 24n,
    gasLimit: 150_000_000n,
    timestamp: 0n,
    fork: "prague",
  });
  return openChain({ dir, genesis: withWithdrawals(genesis), isTemporary: true });
}

export function testTerm(
  chain: Chain,
  given: Partial<Pick<Term, "key" | "epoch">> & { records?: RecordStore } = {},
): TestTerm {
  const { records = memoryRecords(), epoch = 1 } = given;
  const key = given.key ?? (randomAccounts(1)[0]?.privateKey as Uint8Array);
  const controller = new AbortController();
  const { signal } = controller;
  const waiting = new Set<() => void>();
  const wake = () => {
    for (const resolve of waiting) resolve();
    waiting.clear();
  };
  chain.subscribe(wake);
  signal.addEventListener("abort", wake);
  return {
    epoch,
    signal,
    key,
    chain,
    records,
    logger: silentLogger,
    record: async (changes) => {
      signal.throwIfAborted();
      records.write(changes);
      wake();
    },
    nextChange: (maxMs) =>
      new Promise((resolve) => {
        if (signal.aborted) return resolve();
        const timer = setTimeout(resolve, maxMs);
        waiting.add(() => {
          clearTimeout(timer);
          resolve();
        });
      }),
    end: () => controller.abort(),
    next: () => testTerm(chain, { key, records, epoch: epoch + 1 }),
  };
}
