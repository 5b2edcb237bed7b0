/** Adds to the reason for a stop (`authority.ts`) what each side has (`branches.ts`), which is too costly for every round. */
import type { Bitcoin } from "../bitcoin/client.ts";
import type { Term } from "../leader/task.ts";
import { recordNames } from "../records/names.ts";
import { type AuthorityFacts, type Branches, decideStop } from "./authority.ts";
import { compareBranches } from "./branches.ts";
import type { CommitterLedger } from "./ledger.ts";

export class StopAdviser {
  readonly #term: Term;
  readonly #bitcoin: Bitcoin;
  /** The last comparison with foreign commitments, and the ends of both sides at that time. */
  #compared: { readonly ends: string; readonly branches: Branches | undefined } | undefined;

  constructor(term: Term, bitcoin: Bitcoin) {
    this.#term = term;
    this.#bitcoin = bitcoin;
  }

  /** Undefined if the sequencers may go on. Records a first reason before it compares; the caller records the result. */
  async whyStop(ledger: CommitterLedger, facts: AuthorityFacts): Promise<string | undefined> {
    const [{ records, record, chain, signal }, { foreign }] = [this.#term, facts];
    const stop = decideStop(facts);
    if (!stop || foreign.length === 0 || !records.get(recordNames.settlement)) return stop;
    // The comparison takes time and may fail, so the blocks stop first.
    if (!records.get(recordNames.stopped)) await record([[recordNames.stopped, Buffer.from(stop)]]);
    const height = chain.head.number;
    const ends = [height, ledger.minedTransactions.at(-1)?.txid, ...foreign.map(({ id }) => id)].join();
    const sources = { bitcoin: this.#bitcoin, chain: chain.reader, height, records, ledger, foreign, signal };
    if (this.#compared?.ends !== ends) this.#compared = { ends, branches: await compareBranches(sources) };
    return decideStop({ ...facts, height, branches: this.#compared.branches });
  }
}
