/**
 * One loaded wallet (see `Wallet` in api.ts for its methods). `TxStoreSync` follows the chain, `Payer` queues the
 * payments, and `AddressBook` holds the labels. Each lasting change saves the wallet's whole record in the wallet file.
 */
import { hashFromText, hashKey, hashText } from "../primitives/hash.ts";
import { type OutPoint, outPointKey } from "../primitives/transaction.ts";
import { inSlices, type Steps } from "../time-slices.ts";
import { WalletError } from "../wallet-error.ts";
import { AddressBook } from "./address-book.ts";
import type { Wallet } from "./api.ts";
import { CoinLocks } from "./coin-locks.ts";
import { type CoinView, coinAt, coinsOf, lockedCoinsOf, rewardTotalsOf, trustedAmountsOf } from "./coins.ts";
import type { WalletDependencies } from "./dependencies.ts";
import type { WalletRecord } from "./file/document.ts";
import { type ImportOutcome, importDescriptors } from "./import/importer.ts";
import type { DescriptorRequest } from "./import/plan.ts";
import { keyInfo, listDescriptors } from "./keys/key-info.ts";
import { scriptInfo } from "./keys/script-info.ts";
import { addMissedAccount, branchFor, missedAccounts } from "./new-address.ts";
import { Passphrase } from "./passphrase.ts";
import { Rebroadcaster } from "./rebroadcaster.ts";
import { recordOf } from "./record.ts";
import { isBeyondGap, lowerBirthdaysFor } from "./scan-range.ts";
import type { BumpOptions } from "./spend/bump.ts";
import { Payer } from "./spend/payer.ts";
import { Quotes } from "./spend/quotes.ts";
import { WalletSigner } from "./spend/signer.ts";
import type { SpendView } from "./spend/spender.ts";
import { fromStoredTransaction, notesFrom, outpointOf } from "./stored.ts";
import { balancesOf, type ChainInfo } from "./tx-store/balance.ts";
import { addressGroups } from "./tx-store/groups.ts";
import {
  entriesAfter,
  entriesBetween,
  entriesNewestFirst,
  type HistoryContext,
  transactionOf,
} from "./tx-store/history.ts";
import { paidOwners, reusedScripts } from "./tx-store/reuse.ts";
import type { TxChange } from "./tx-store/wallet-tx.ts";
import { TxStoreSync, type UnconfirmedRecord, unconfirmedRecordsOf } from "./tx-store-sync.ts";
import type * as types from "./types.ts";

export class ChainWallet implements Wallet {
  readonly name: string;
  readonly #deps: WalletDependencies;
  readonly #txStoreSync: TxStoreSync;
  readonly #book: AddressBook;
  readonly #locks: CoinLocks;
  readonly #rebroadcaster: Rebroadcaster;
  readonly persistsCoinLocks: boolean;
  #avoidReuse: boolean;
  #defaultFeeRate: number | undefined;
  readonly #passphrase: Passphrase;
  readonly payer: Payer;
  readonly signer: WalletSigner;
  readonly quotes: Quotes;

  constructor(deps: WalletDependencies) {
    const { config, record, keyPool, keychain } = deps;
    this.name = record.name;
    this.#deps = deps;
    this.#book = new AddressBook(config.network, keyPool, record.labels);
    this.#locks = new CoinLocks(record.lockedCoins.map(outpointOf));
    this.#avoidReuse = record.avoidReuse ?? false;
    this.#defaultFeeRate = config.defaultFeeRate;
    this.persistsCoinLocks = config.persistsCoinLocks ?? true;
    this.#txStoreSync = new TxStoreSync({ ...config, keyPool, onChange: (change) => this.#changed(change) });
    this.#rebroadcaster = new Rebroadcaster({
      ...config,
      txStore: () => this.#txStoreSync.txStore,
      enqueue: (work) => this.payer.enqueue(work),
    });
    this.signer = new WalletSigner({ view: () => this.#view, keychain, keyPool });
    this.payer = new Payer({
      changeGuard: () => this.changeGuard(),
      view: () => this.#view,
      keychain,
      keyPool,
      book: this.#book,
      signer: this.signer,
      // Ignore a failure here: it matters only if the payment turns out to need change.
      provideChange: async (type) =>
        void (await branchFor({ ...deps, txStoreSync: this.#txStoreSync }, type, true).catch(() => undefined)),
      lock: (outpoints, locked) =>
        locked ? this.#locks.lock(outpoints, this.persistsCoinLocks) : this.#locks.unlock(outpoints),
      save: () => this.#save(),
    });
    this.#passphrase = new Passphrase({
      keychain,
      enqueue: (work) => this.payer.enqueue(work),
      save: (secret) => deps.save({ ...this.record(), ...secret }),
    });
    this.quotes = new Quotes({ view: () => this.#view, planner: this.payer.planner });
  }

  /** Follows the chain. Resolves once the history has been read. Rebroadcasts our unconfirmed payments. */
  async start(): Promise<void> {
    const { record } = this.#deps;
    await this.#txStoreSync.start(record.unconfirmed.map(fromStoredTransaction), notesFrom(record.notes));
    await this.#rebroadcaster.start();
  }

  /** Stops following the chain and wipes the keys. */
  async stop(): Promise<void> {
    this.#rebroadcaster.stop();
    this.#txStoreSync.stop();
    await this.payer.settled();
    this.#deps.keychain.close();
  }

  get #chainInfo(): ChainInfo {
    const { network, spendsUnconfirmedChange } = this.#deps.config;
    return { height: this.#txStoreSync.height, coinbaseMaturity: network.coinbaseMaturity, spendsUnconfirmedChange };
  }

  get #historyContext(): HistoryContext {
    return {
      txStore: this.#txStoreSync.txStore,
      chainInfo: this.#chainInfo,
      addressOf: (script) => this.#book.addressOf(script),
      labelOf: (address) => this.#book.labelOf(address),
    };
  }

  get #view(): SpendView & CoinView & { readonly scanning: boolean } {
    const { txStore, scanning } = this.#txStoreSync;
    return {
      config: this.#deps.config,
      txStore,
      chainInfo: this.#chainInfo,
      book: this.#book,
      locked: this.#locks.all,
      avoidReuse: this.#avoidReuse,
      defaultFeeRate: this.#defaultFeeRate,
      scanning,
    };
  }

  info(): types.WalletInfo {
    const { keychain, keyPool, record } = this.#deps;
    const { txStore, height, scanning, scan } = this.#txStoreSync;
    return {
      ...keyInfo(keychain, keyPool),
      name: this.name,
      birthday: keyPool.branches.reduce(
        (min, { birthday }) => Math.min(min, birthday),
        keyPool.size ? height : record.birthday,
      ),
      transactions: txStore.size,
      height,
      scanning,
      scan,
      avoidReuse: this.#avoidReuse,
      defaultFeeRate: this.#defaultFeeRate,
    };
  }

  balances(): types.Balances {
    const { txStore } = this.#txStoreSync;
    return balancesOf(txStore, this.#chainInfo, this.#avoidReuse ? reusedScripts(txStore) : undefined);
  }

  changeGuard(): () => boolean {
    const { txStore, height } = this.#txStoreSync;
    const { version } = txStore;
    return () =>
      this.#txStoreSync.txStore === txStore && txStore.version === version && this.#txStoreSync.height === height;
  }

  coins(query?: types.CoinQuery): Steps<readonly types.Coin[]> {
    return coinsOf(this.#view, query);
  }

  coin(outpoint: OutPoint): types.Coin | undefined {
    return coinAt(this.#view, outPointKey(outpoint));
  }

  lockedCoins(): Steps<readonly types.Coin[]> {
    return lockedCoinsOf(this.#view);
  }

  trustedAmounts(minDepth: number): Steps<readonly types.TrustedAmount[]> {
    return trustedAmountsOf(this.#view, minDepth);
  }

  rewardTotals(minDepth: number): readonly types.RewardTotal[] {
    return rewardTotalsOf(this.#view, minDepth);
  }

  history(query: types.HistoryQuery = {}): Steps<readonly types.HistoryEntry[]> {
    const { withChange = false, afterHeight = -1, payees } = query;
    return entriesAfter(this.#historyContext, afterHeight, withChange ? "all" : "labelled", payees);
  }

  historyNewestFirst(payees?: types.PayeeFilter): Iterable<types.HistoryEntry> {
    return entriesNewestFirst(this.#historyContext, payees);
  }

  historyPage(skip: number, count: number): ReturnType<Wallet["historyPage"]> {
    const context = this.#historyContext;
    return { entries: entriesBetween(context, skip, count), total: context.txStore.timeline.entryCount };
  }

  transaction(txid: string): types.WalletTransaction | undefined {
    const hash = hashFromText(txid);
    const wtx = hash && this.#txStoreSync.txStore.wtx(hashKey(hash));
    return wtx && transactionOf(this.#historyContext, wtx);
  }

  async newAddress(
    options: { label?: string | undefined; type?: types.AddressType | undefined } = {},
  ): Promise<string> {
    const address = await this.#handOut(options.type ?? this.#deps.config.addressType ?? "bech32", false);
    if (options.label) this.#book.label(address, options.label);
    await this.#save();
    return address;
  }

  async newChangeAddress(type?: types.AddressType): Promise<string> {
    const { changeType, addressType = "bech32" } = this.#deps.config;
    const address = await this.#handOut(type ?? changeType ?? addressType, true);
    await this.#save();
    return address;
  }

  async #handOut(type: types.AddressType, isChange: boolean): Promise<string> {
    const branch = await branchFor({ ...this.#deps, txStoreSync: this.#txStoreSync }, type, isChange);
    return this.#book.addressOf(this.#deps.keyPool.handOut(branch).script)!;
  }

  addresses(): Steps<readonly types.AddressRecord[]> {
    return this.#book.records(paidOwners(this.#txStoreSync.txStore));
  }

  address(address: string): types.AddressRecord | undefined {
    const owned = this.#book.find(address);
    return owned && this.#book.recordOf(owned, paidOwners(this.#txStoreSync.txStore));
  }

  labelled(): Steps<readonly types.LabelledAddress[]> {
    return this.#book.labelled();
  }

  labelOf(address: string): string | undefined {
    return this.#book.listedLabelOf(address);
  }

  script(script: Buffer): types.ScriptInfo | undefined {
    const owned = this.#deps.keyPool.ownerOf(script);
    return owned && scriptInfo(owned, this.#deps.config.network);
  }

  owns(script: Buffer): boolean {
    return this.#deps.keyPool.ownerOf(script) !== undefined;
  }

  addressGroups(): Steps<readonly (readonly string[])[]> {
    return addressGroups(this.#txStoreSync.txStore, (script) => this.#book.addressOf(script));
  }

  async setLabel(address: string, label: string): Promise<void> {
    this.#book.scriptOf(address); // Throws if the address is invalid.
    this.#book.label(address, label);
    await this.#save();
  }

  betweenPayments<T>(work: () => Promise<T>): Promise<T> {
    return this.payer.enqueue(work);
  }

  async lockCoins(
    coins: readonly Pick<types.Coin, "txid" | "vout">[],
    locked: boolean,
    persistent = this.persistsCoinLocks,
  ): Promise<void> {
    const outpoints = coins.map(({ txid, vout }) => outpointOf(`${txid}:${vout}`));
    if (!outpoints.every((outpoint) => this.#txStoreSync.txStore.coin(outpoint)))
      throw new WalletError("bad-argument", "Invalid parameter, unknown transaction");
    if (locked) this.#locks.lock(outpoints, persistent);
    else this.#locks.unlock(outpoints);
    await this.#save();
  }

  unlockAllCoins(): Promise<void> {
    this.#locks.unlock(this.#locks.all);
    return this.#save();
  }

  send(payments: readonly types.Payment[], options: types.SendOptions = {}): Promise<types.SentPayment> {
    return this.payer.send(payments, options);
  }

  bumpFee(txid: string, options: BumpOptions = {}): Promise<types.SentPayment & { readonly oldFee: number }> {
    return this.payer.bump(txid, options);
  }

  /** Waits for a running rebroadcast of the payment first: the user may pay again once it is abandoned. */
  async abandon(txid: string): Promise<void> {
    const hash = hashFromText(txid);
    if (hash) await this.#rebroadcaster.settled(hashKey(hash));
    await this.payer.abandon(txid);
  }

  setFeeRate(feeRate: number | undefined): void {
    this.#defaultFeeRate = feeRate;
  }

  async setAvoidReuse(avoidReuse: boolean): Promise<void> {
    this.#avoidReuse = avoidReuse;
    await this.#save();
  }

  encrypt(passphrase: string): Promise<void> {
    return this.#passphrase.set(passphrase);
  }

  async unlock(passphrase: string, seconds: number): Promise<void> {
    const { keychain, keyPool } = this.#deps;
    await keychain.unlock(passphrase, seconds);
    keychain.requireImported(keyPool.branches.flatMap(({ account, text }) => (account ? [] : [text])));
    keyPool.refill();
  }

  lock(): void {
    this.#passphrase.lock();
  }

  changePassphrase(old: string, fresh: string): Promise<void> {
    return this.#passphrase.change(old, fresh);
  }

  descriptors(): readonly types.WalletDescriptor[] {
    const { keyPool, keychain, config } = this.#deps;
    return listDescriptors(keyPool, keychain, config.network.coinType);
  }

  importDescriptors(requests: readonly DescriptorRequest[]): Promise<readonly ImportOutcome[]> {
    const deps = { ...this.#deps, book: this.#book, txStoreSync: this.#txStoreSync, save: () => this.#save() };
    return this.payer.enqueue(() => importDescriptors(deps, requests));
  }

  async extendLookAhead(addresses: number): Promise<void> {
    const { keychain, keyPool } = this.#deps;
    if (keychain.hasSecret) keychain.requireOpen();
    await this.payer.enqueue(() => inSlices(keyPool.extendLookAhead(addresses)));
    await this.#save();
  }

  mnemonic(): string {
    return this.#deps.keychain.mnemonic();
  }

  /**
   * If the rescan finds payments before a descriptor's birthday (its first scanned height), the birthday moves back to
   * `fromHeight`, not just to the first payment, which a reorganisation may move into an earlier block.
   */
  async rescan(fromHeight: number, toHeight?: number): Promise<void> {
    this.#txStoreSync.requireIdle();
    const sources = { ...this.#deps, txStoreSync: this.#txStoreSync };
    for (const account of missedAccounts(sources)) await addMissedAccount(sources, account, fromHeight);
    await this.#txStoreSync.rescan({ first: fromHeight, last: toHeight });
    for (const wtx of this.#txStoreSync.txStore.withFirstRewards()) lowerBirthdaysFor(sources.keyPool, wtx, fromHeight);
    await this.#save();
  }

  abortRescan(): boolean {
    return this.#txStoreSync.abort();
  }

  backup(path: string): Promise<void> {
    return this.#deps.backup(this.record(), path);
  }

  unconfirmed(): readonly UnconfirmedRecord[] {
    return unconfirmedRecordsOf(this.#txStoreSync.txStore);
  }

  record(): WalletRecord {
    const [txStoreSync, book, locks] = [this.#txStoreSync, this.#book, this.#locks];
    return recordOf({ ...this.#deps, txStoreSync, book, locks, avoidReuse: this.#avoidReuse });
  }

  #save(): Promise<void> {
    return this.#deps.save(this.record());
  }

  #changed({ wtx, kind }: TxChange): void {
    const { amount } = transactionOf(this.#historyContext, wtx);
    const { keyPool, config, savedIndexes } = this.#deps;
    // A reorganisation took a payment of ours out of its block. Save it: no other node may still have it.
    const hasLostBlock = kind === "unconfirmed" && this.#txStoreSync.txStore.debitOf(wtx).value > 0;
    if (lowerBirthdaysFor(keyPool, wtx) || isBeyondGap(wtx, savedIndexes(), config.gapLimit) || hasLostBlock)
      this.#save().catch((error: unknown) => config.onError?.("a wallet could not be saved", error));
    this.#deps.onEvent({ wallet: this.name, kind, txid: hashText(wtx.txid), amount });
  }
}
