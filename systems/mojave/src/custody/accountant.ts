/** Keeps a signer's ledger (`liabilities.ts`) up to date with the journals of the two chains. */
import type { Bytes } from "@coracle/evm";
import type { YieldNow } from "../bridge/ledger/draft.ts";
import {
  addDeposit,
  addMint,
  addSpend,
  addWithdrawal,
  emptyLedger,
  forgetReturned,
  type Ledger,
  type LedgerRules,
  type Liabilities,
  liabilitiesOf,
} from "./liabilities.ts";
import { type AppliedTransaction, type VaultReader, VaultState } from "./reader.ts";
import type { BlockTransfers, SettledTransfers } from "./transfers.ts";

export interface AccountantOptions extends Omit<LedgerRules, "firstForSigners"> {
  readonly vault: Pick<VaultReader, "journal" | "state">;
  readonly rollup: Pick<SettledTransfers, "journal" | "count">;
  readonly yieldNow: YieldNow;
  /** How many entries are read between two turns of the event loop, and between two summaries. Default: 256. */
  readonly entriesPerStep?: number | undefined;
}

/** The ledger after the first entries of both journals. */
interface Books {
  /** All else that they depend on. */
  readonly identity: string;
  readonly ledger: Ledger;
  /** The vault as of those entries, which tells what the next one means. */
  readonly state: VaultState;
  transactions: number;
  blocks: number;
}

/** Raise it when a `Ledger` changes its shape, or the same events would give another, as by a new kind of address. */
const FORMAT = 1;

export class Accountant {
  /** As of the last update that has ended. */
  liabilities: Liabilities;
  readonly #options: AccountantOptions;
  #books: Books | undefined;
  #isStale = true;

  constructor(options: AccountantOptions) {
    this.#options = options;
    this.liabilities = liabilitiesOf(emptyLedger(), this.#rules, options.vault.state);
  }

  /** Neither journal may change meanwhile. */
  async update(): Promise<void> {
    const { vault, rollup, yieldNow, entriesPerStep = 256 } = this.#options;
    const rules = this.#rules;
    const books = this.#usableBooks(rules);
    const { ledger } = books;
    this.#isStale ||= books !== this.#books;
    this.#books = books;
    while (books.transactions < vault.journal.length || books.blocks < rollup.count) {
      this.#isStale = true;
      // Any order gives the same. To read the chain that is behind keeps the ledger small.
      const isBitcoinAhead = ledger.unminted.size + ledger.waiting.length > ledger.unbacked.size + ledger.due.size;
      if (books.blocks < rollup.count && (isBitcoinAhead || books.transactions === vault.journal.length))
        this.#addBlock(books, rules);
      else this.#addTransaction(books, rules);
      if ((books.transactions + books.blocks) % entriesPerStep !== 0) continue;
      forgetReturned(ledger, books.state);
      // A summary has all coins, so a long replay writes only that of its last step.
      const left = vault.journal.length - books.transactions + rollup.count - books.blocks;
      if (left < entriesPerStep) vault.journal.saveSummary("books", books);
      await yieldNow();
    }
    if (this.#isStale) this.liabilities = liabilitiesOf(ledger, rules, books.state);
    this.#isStale = false;
  }

  get #rules(): LedgerRules {
    const { beganWithKey, vault } = this.#options;
    return { ...this.#options, firstForSigners: beganWithKey ? vault.state.firstWithdrawal : 0n };
  }

  /** Nothing is ever taken out of a ledger. If one of its entries no longer counts, it begins again. */
  #usableBooks({ beganWithKey, firstForSigners, allowsUnbacked }: LedgerRules): Books {
    const { vault, rollup } = this.#options;
    const revisions = [vault.journal.revision, rollup.journal.revision];
    const identity = [FORMAT, beganWithKey, firstForSigners, allowsUnbacked, ...revisions].join(" ");
    const isUsable = (books: Books) => books.identity === identity && books.blocks <= rollup.count;
    if (this.#books && isUsable(this.#books)) return this.#books;
    const saved = vault.journal.summary<Books>("books");
    if (saved && isUsable(saved)) return { ...saved, state: VaultState.from(saved.state) };
    const state = new VaultState(vault.state.scripts[0] as Bytes);
    return { identity, ledger: emptyLedger(), state, transactions: 0, blocks: 0 };
  }

  #addBlock(books: Books, rules: LedgerRules): void {
    const { mints, withdrawals } = this.#options.rollup.journal.get(books.blocks) as BlockTransfers;
    for (const mint of mints) addMint(books.ledger, rules, mint);
    for (const withdrawal of withdrawals) addWithdrawal(books.ledger, rules, withdrawal);
    books.blocks++;
  }

  #addTransaction(books: Books, rules: LedgerRules): void {
    const { transaction, height } = this.#options.vault.journal.get(books.transactions) as AppliedTransaction;
    books.state.applyTransaction(transaction, height, {
      onDeposit: (deposit) => addDeposit(books.ledger, deposit),
      onSpend: (spend) => addSpend(books.ledger, rules, spend),
    });
    books.transactions++;
  }
}
