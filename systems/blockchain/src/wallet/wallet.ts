/** One wallet: its keys, its transactions, and its record in the file. */
import { hashFromText, hashKey, hashText } from "../primitives/hash.ts";
import { inSlices, type Steps } from "../turns.ts";
import { WalletError } from "../wallet-error.ts";
import { AddressBook } from "./address-book.ts";
import type { Wallet } from "./api.ts";
import { CoinLocks } from "./coin-locks.ts";
import { coinsOf } from "./coins.ts";
import type { WalletRecord } from "./file/document.ts";
import { Follower, type Remembered, rememberedOf } from "./follow.ts";
import { type ImportOutcome, importDescriptors } from "./import/importer.ts";
import type { DescriptorRequest } from "./import/plan.ts";
import { keyFacts, listDescriptors } from "./keys/facts.ts";
import { descriptorOf } from "./keys/pinned.ts";
import { solutionOf } from "./keys/ring.ts";
import { balancesOf, type ChainFacts } from "./ledger/balance.ts";
import { addressGroups } from "./ledger/groups.ts";
import { entriesAfter, entriesBetween, entriesOf, type Statement, transactionOf } from "./ledger/history.ts";
import type { RowChange } from "./ledger/ledger.ts";
import { paidOwners, reusedScripts } from "./ledger/reuse.ts";
import { branchFor } from "./new-address.ts";
import { Offers } from "./offers.ts";
import type { WalletParts } from "./parts.ts";
import { Passphrase } from "./passphrase.ts";
import { recordOf } from "./record.ts";
import type { BumpOptions } from "./spend/bump.ts";
import { Payer } from "./spend/payer.ts";
import { Quotes } from "./spend/quotes.ts";
import { WalletSigner } from "./spend/signer.ts";
import type { SpendView } from "./spend/spender.ts";
import { notesFrom, outpointOf, remember } from "./stored.ts";
import type {
  AddressRecord,
  AddressType,
  Balances,
  Coin,
  HistoryEntry,
  LabelledAddress,
  Payment,
  ScriptFacts,
  SendOptions,
  Sent,
  WalletDescriptor,
  WalletInfo,
  WalletTransaction,
} from "./types.ts";

export class ChainWallet implements Wallet {
  readonly name: string;
  readonly #parts: WalletParts;
  readonly #follower: Follower;
  readonly #book: AddressBook;
  readonly #locks: CoinLocks;
  readonly #offers: Offers;
  readonly locksLast: boolean;
  #avoidReuse: boolean;
  #usualFeeRate: number | undefined;
  readonly #passphrase: Passphrase;
  readonly payer: Payer;
  readonly signer: WalletSigner;
  readonly quotes: Quotes;

  constructor(parts: WalletParts) {
    const { config, record, ring, keychain } = parts;
    this.name = record.name;
    this.#parts = parts;
    this.#book = new AddressBook(config.network, ring, record.labels);
    this.#locks = new CoinLocks(record.lockedCoins.map(outpointOf));
    this.#avoidReuse = record.avoidReuse ?? false;
    this.#usualFeeRate = config.usualFeeRate;
    this.locksLast = config.locksLast ?? true;
    this.#follower = new Follower({ ...config, ring, onChange: (change) => this.#changed(change) });
    this.#offers = new Offers({
      ...config,
      ledger: () => this.#follower.ledger,
      inTurn: (work) => this.payer.inTurn(work),
    });
    this.signer = new WalletSigner({ view: () => this.#view, keychain, ring });
    this.payer = new Payer({
      changeGuard: () => this.changeGuard(),
      view: () => this.#view,
      keychain,
      ring,
      book: this.#book,
      signer: this.signer,
      // A payment without change needs none, so its absence is an error only later.
      provideChange: async (type) =>
        void (await branchFor({ ...parts, follower: this.#follower }, type, true).catch(() => undefined)),
      lock: (outpoints, locked) => (locked ? this.#locks.lock(outpoints, true) : this.#locks.unlock(outpoints)),
      save: () => this.#save(),
      takeBack: (row) => this.#follower.takeBack(row),
    });
    this.#passphrase = new Passphrase({
      keychain,
      inTurn: (work) => this.payer.inTurn(work),
      save: (secret) => parts.save({ ...this.record(), ...secret }),
    });
    this.quotes = new Quotes({ view: () => this.#view, planner: this.payer.planner });
  }

  /**
   * Follows the chain. Resolves once the history has been read. Submits our payments again that the network has
   * forgotten.
   */
  async start(): Promise<void> {
    const { record } = this.#parts;
    await this.#follower.start(record.unconfirmed.map(remember), notesFrom(record.notes));
    await this.#offers.start();
  }

  /** Stops following the chain and wipes the keys. */
  async stop(): Promise<void> {
    this.#offers.stop();
    this.#follower.stop();
    await this.payer.settled();
    this.#parts.keychain.close();
  }

  get #facts(): ChainFacts {
    const { network, spendsUnconfirmedChange } = this.#parts.config;
    return { height: this.#follower.height, coinbaseMaturity: network.coinbaseMaturity, spendsUnconfirmedChange };
  }

  get #statement(): Statement {
    return {
      ledger: this.#follower.ledger,
      facts: this.#facts,
      addressOf: (script) => this.#book.addressOf(script),
      labelOf: (address) => this.#book.labelOf(address),
    };
  }

  get #view(): SpendView & { readonly scanning: boolean } {
    const { ledger, scanning } = this.#follower;
    return {
      config: this.#parts.config,
      ledger,
      facts: this.#facts,
      locked: this.#locks.all,
      avoidReuse: this.#avoidReuse,
      usualFeeRate: this.#usualFeeRate,
      scanning,
    };
  }

  info(): WalletInfo {
    const { keychain, ring, record } = this.#parts;
    const { ledger, height, scanning, scan } = this.#follower;
    return {
      ...keyFacts(keychain, ring),
      name: this.name,
      birthday: ring.branches.reduce(
        (min, { birthday }) => Math.min(min, birthday),
        ring.size ? height : record.birthday,
      ),
      transactions: ledger.size,
      height,
      scanning,
      scan,
      avoidReuse: this.#avoidReuse,
      usualFeeRate: this.#usualFeeRate,
    };
  }

  balances(): Balances {
    const { ledger } = this.#follower;
    return balancesOf(ledger, this.#facts, this.#avoidReuse ? reusedScripts(ledger) : undefined);
  }

  changeGuard(): () => boolean {
    const { ledger, height } = this.#follower;
    const { version } = ledger;
    return () => this.#follower.ledger === ledger && ledger.version === version && this.#follower.height === height;
  }

  coins(): Steps<readonly Coin[]> {
    return coinsOf({ ledger: this.#follower.ledger, facts: this.#facts, locked: this.#locks.all, book: this.#book });
  }

  history({ withChange = false, afterHeight = -1 } = {}): Steps<readonly HistoryEntry[]> {
    return entriesAfter(this.#statement, afterHeight, withChange ? "all" : "labelled");
  }

  *lastSeen(): Iterable<HistoryEntry> {
    const statement = this.#statement;
    for (const row of [...statement.ledger.rows()].reverse()) yield* entriesOf(statement, row).reverse();
  }

  historyPart(skip: number, count: number): { readonly entries: readonly HistoryEntry[]; readonly total: number } {
    const statement = this.#statement;
    return { entries: entriesBetween(statement, skip, count), total: statement.ledger.timeline.lines };
  }

  transaction(txid: string): WalletTransaction | undefined {
    const hash = hashFromText(txid);
    const row = hash && this.#follower.ledger.row(hashKey(hash));
    return row && transactionOf(this.#statement, row);
  }

  async newAddress(options: { label?: string | undefined; type?: AddressType | undefined } = {}): Promise<string> {
    const address = await this.#handOut(options.type ?? this.#parts.config.addressType ?? "bech32", false);
    if (options.label) this.#book.label(address, options.label);
    await this.#save();
    return address;
  }

  async newChangeAddress(type?: AddressType): Promise<string> {
    const { changeType, addressType = "bech32" } = this.#parts.config;
    const address = await this.#handOut(type ?? changeType ?? addressType, true);
    await this.#save();
    return address;
  }

  async #handOut(type: AddressType, isChange: boolean): Promise<string> {
    const branch = await branchFor({ ...this.#parts, follower: this.#follower }, type, isChange);
    return this.#book.addressOf(this.#parts.ring.handOut(branch).script)!;
  }

  addresses(): Steps<readonly AddressRecord[]> {
    return this.#book.records(paidOwners(this.#follower.ledger));
  }

  address(address: string): AddressRecord | undefined {
    const owned = this.#book.find(address);
    return owned && this.#book.recordOf(owned, paidOwners(this.#follower.ledger));
  }

  labelled(): Steps<readonly LabelledAddress[]> {
    return this.#book.labelled();
  }

  labelOf(address: string): string | undefined {
    return this.#book.listedLabelOf(address);
  }

  script(script: Buffer): ScriptFacts | undefined {
    const { ring, config } = this.#parts;
    const owned = ring.ownerOf(script);
    if (!owned) return undefined;
    const { text: parent, timestamp } = owned.branch;
    return {
      parent,
      timestamp,
      // Long lists need only the parent, and these take a derivation each.
      get descriptor() {
        return descriptorOf(owned, config.network);
      },
      get solution() {
        return solutionOf(owned);
      },
    };
  }

  owns(script: Buffer): boolean {
    return this.#parts.ring.ownerOf(script) !== undefined;
  }

  addressGroups(): Steps<readonly (readonly string[])[]> {
    return addressGroups(this.#follower.ledger, (script) => this.#book.addressOf(script));
  }

  async setLabel(address: string, label: string): Promise<void> {
    this.#book.scriptOf(address);
    this.#book.label(address, label);
    await this.#save();
  }

  betweenPayments<T>(work: () => Promise<T>): Promise<T> {
    return this.payer.inTurn(work);
  }

  async lockCoins(
    coins: readonly Pick<Coin, "txid" | "vout">[],
    locked: boolean,
    lasting = this.locksLast,
  ): Promise<void> {
    const outpoints = coins.map(({ txid, vout }) => outpointOf(`${txid}:${vout}`));
    for (const outpoint of outpoints) {
      if (!this.#follower.ledger.coin(outpoint))
        throw new WalletError("bad-argument", "Invalid parameter, unknown transaction");
    }
    if (locked) this.#locks.lock(outpoints, lasting);
    else this.#locks.unlock(outpoints);
    await this.#save();
  }

  send(payments: readonly Payment[], options: SendOptions = {}): Promise<Sent> {
    return this.payer.send(payments, options);
  }

  bumpFee(txid: string, options: BumpOptions = {}): Promise<Sent & { readonly oldFee: number }> {
    return this.payer.bump(txid, options);
  }

  /** Whoever abandons a payment may make it anew, so this must not overlap with another attempt to send the old one. */
  async abandon(txid: string): Promise<void> {
    const hash = hashFromText(txid);
    if (hash) await this.#offers.settled(hashKey(hash));
    await this.payer.abandon(txid);
  }

  setFeeRate(feeRate: number | undefined): void {
    this.#usualFeeRate = feeRate;
  }

  async setAvoidReuse(avoidReuse: boolean): Promise<void> {
    this.#avoidReuse = avoidReuse;
    await this.#save();
  }

  encrypt(passphrase: string): Promise<void> {
    return this.#passphrase.set(passphrase);
  }

  async unlock(passphrase: string, seconds: number): Promise<void> {
    const { keychain, ring } = this.#parts;
    await keychain.unlock(passphrase, seconds);
    keychain.requireImported(ring.branches.flatMap(({ account, text }) => (account ? [] : [text])));
    ring.refill();
  }

  lock(): void {
    this.#passphrase.lock();
  }

  changePassphrase(old: string, fresh: string): Promise<void> {
    return this.#passphrase.change(old, fresh);
  }

  descriptors(): readonly WalletDescriptor[] {
    const { ring, keychain, config } = this.#parts;
    return listDescriptors(ring, keychain, config.network.coinType);
  }

  importDescriptors(requests: readonly DescriptorRequest[]): Promise<readonly ImportOutcome[]> {
    const parts = { ...this.#parts, book: this.#book, follower: this.#follower, save: () => this.#save() };
    return this.payer.inTurn(() => importDescriptors(parts, requests));
  }

  async extendLookAhead(addresses: number): Promise<void> {
    const { keychain, ring } = this.#parts;
    if (keychain.hasSecret) keychain.requireOpen();
    await this.payer.inTurn(() => inSlices(ring.extendLookAhead(addresses)));
    await this.#save();
  }

  mnemonic(): string {
    return this.#parts.keychain.mnemonic();
  }

  /**
   * Birthdays move only if there were earlier payments. They then move to where the search began, not to the first
   * payment, which may get into an earlier block when the chain is reorganized.
   */
  async rescan(fromHeight: number, toHeight?: number): Promise<void> {
    await this.#follower.rescan({ first: fromHeight, last: toHeight });
    for (const { block, credits } of this.#follower.ledger.rows())
      for (const { owner } of credits)
        if (block && block.height < owner.branch.birthday)
          owner.branch.birthday = Math.min(owner.branch.birthday, fromHeight);
    await this.#save();
  }

  abortRescan(): boolean {
    return this.#follower.abort();
  }

  backup(path: string): Promise<void> {
    return this.#parts.backup(this.record(), path);
  }

  unconfirmed(): readonly Remembered[] {
    return rememberedOf(this.#follower.ledger);
  }

  record(): WalletRecord {
    const [follower, book, locks] = [this.#follower, this.#book, this.#locks];
    return recordOf({ ...this.#parts, follower, book, locks, avoidReuse: this.#avoidReuse });
  }

  #save(): Promise<void> {
    return this.#parts.save(this.record());
  }

  #changed({ row, kind }: RowChange): void {
    const { amount } = transactionOf(this.#statement, row);
    // After a payment of ours has lost its block, perhaps nobody else has it. So save it.
    if (kind === "unconfirmed" && this.#follower.ledger.debitOf(row).value > 0)
      this.#save().catch((error: unknown) => this.#parts.config.onError?.("a wallet could not be saved", error));
    this.#parts.onEvent({ wallet: this.name, kind, txid: hashText(row.txid), amount });
  }
}
