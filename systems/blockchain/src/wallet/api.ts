/** The wallet operations that JSON-RPC and the REST API can call. */
import type { Damage } from "@coracle/base/integrity";
import type { OutPoint } from "../primitives/transaction.ts";
import type { Steps } from "../time-slices.ts";
import type { ImportOutcome } from "./import/importer.ts";
import type { DescriptorRequest } from "./import/plan.ts";
import type { BumpOptions } from "./spend/bump.ts";
import type { Payer } from "./spend/payer.ts";
import type { Quotes } from "./spend/quotes.ts";
import type { WalletSigner } from "./spend/signer.ts";
import type {
  AddressRecord,
  AddressType,
  Balances,
  Coin,
  CoinQuery,
  CreateWalletOptions,
  HistoryEntry,
  HistoryQuery,
  LabelledAddress,
  PayeeFilter,
  Payment,
  RewardTotal,
  ScriptInfo,
  SendOptions,
  SentPayment,
  TrustedAmount,
  WalletDescriptor,
  WalletEvent,
  WalletInfo,
  WalletTransaction,
} from "./types.ts";

/** Completes and signs transactions that others may have created; see signer.ts. */
export type Signer = Pick<WalletSigner, "process" | "signTransaction" | "signMessage" | "psbtOf">;

/** One wallet. Methods that sign reject with `locked` unless the wallet is unlocked. */
export interface Wallet {
  readonly name: string;
  readonly signer: Signer;
  /** Builds payments with more choices than `send` offers; see payer.ts. */
  readonly payer: Pick<Payer, "fund" | "pay" | "sweep" | "fundBump">;
  readonly quotes: Quotes;
  info(): WalletInfo;
  balances(): Balances;
  /** Returns a check that transactions and height are unchanged since this call. See `readWallet`. */
  changeGuard(): () => boolean;
  /** Throws `bad-argument` if the list has too many old mining rewards. So do the next two lists of the history. */
  coins(query?: CoinQuery): Steps<readonly Coin[]>;
  /** The history entries, in the order in which they were first seen. */
  history(query?: HistoryQuery): Steps<readonly HistoryEntry[]>;
  /** The entries of `history` in reverse order. Each is created only when requested. */
  historyNewestFirst(payees?: PayeeFilter): Iterable<HistoryEntry>;
  /** One of `coins`. */
  coin(outpoint: OutPoint): Coin | undefined;
  lockedCoins(): Steps<readonly Coin[]>;
  trustedAmounts(minDepth: number): Steps<readonly TrustedAmount[]>;
  /** The sums of the entries that `history` leaves out for `payees`. It reads none of them. */
  rewardTotals(minDepth: number): readonly RewardTotal[];
  /** A page of the history, newest first, and the total number of entries. Costs only as much as the page. */
  historyPage(skip: number, count: number): { readonly entries: readonly HistoryEntry[]; readonly total: number };
  transaction(txid: string): WalletTransaction | undefined;

  /** Returns an address that was never handed out before. */
  newAddress(options?: {
    readonly label?: string | undefined;
    readonly type?: AddressType | undefined;
  }): Promise<string>;
  newChangeAddress(type?: AddressType): Promise<string>;
  /** All addresses that were handed out, oldest first. */
  addresses(): Steps<readonly AddressRecord[]>;
  address(address: string): AddressRecord | undefined;
  /** Our own addresses except those for change, and the labelled ones of other people. */
  labelled(): Steps<readonly LabelledAddress[]>;
  /** Undefined for an address that `labelled` does not have. */
  labelOf(address: string): string | undefined;
  owns(script: Buffer): boolean;
  /** Undefined if the script is not ours. */
  script(script: Buffer): ScriptInfo | undefined;
  /** Addresses whose common owner is visible on the chain, as in `listaddressgroupings`. */
  addressGroups(): Steps<readonly (readonly string[])[]>;
  setLabel(address: string, label: string): Promise<void>;
  /** Watches at least this many addresses after the last one that was used. */
  extendLookAhead(addresses: number): Promise<void>;

  /** Whether coins stay locked after a restart, unless `lockCoins` is told otherwise. */
  readonly persistsCoinLocks: boolean;
  /** Excludes coins from spending, or includes them again. `persistent`: also after a restart. */
  lockCoins(
    coins: readonly { readonly txid: string; readonly vout: number }[],
    locked: boolean,
    persistent?: boolean,
  ): Promise<void>;
  /** Includes coins that `coins` does not list now, such as those that an unconfirmed payment spends. */
  unlockAllCoins(): Promise<void>;
  /** Runs `work` in the payment queue, so no payment runs concurrently. It must not make a payment itself. */
  betweenPayments<T>(work: () => Promise<T>): Promise<T>;
  setAvoidReuse(avoidReuse: boolean): Promise<void>;
  /** The fee rate of payments that name none, in satoshis per virtual byte, until a restart. Undefined: estimated. */
  setFeeRate(feeRate: number | undefined): void;

  /**
   * Selects coins, signs the payment and submits it to the mempool. Rejects with `insufficient`, `locked`,
   * `bad-address`, or the mempool's reason.
   */
  send(payments: readonly Payment[], options?: SendOptions): Promise<SentPayment>;
  /** Replaces one of our unconfirmed payments by one with a higher fee. */
  bumpFee(txid: string, options?: BumpOptions): Promise<SentPayment & { readonly oldFee: number }>;
  /** Abandons a payment that is in neither a block nor the mempool. Its coins can be spent again. */
  abandon(txid: string): Promise<void>;

  encrypt(passphrase: string): Promise<void>;
  unlock(passphrase: string, seconds: number): Promise<void>;
  lock(): void;
  changePassphrase(old: string, fresh: string): Promise<void>;
  /** One descriptor for each branch of each account, then the imported ones. */
  descriptors(): readonly WalletDescriptor[];
  /** Resolves once the descriptors are on disk and their history has been read. */
  importDescriptors(requests: readonly DescriptorRequest[]): Promise<readonly ImportOutcome[]>;
  /** The BIP 39 mnemonic that restores the wallet. */
  mnemonic(): string;
  /**
   * Looks for earlier payments from this height on, up to `toHeight` or the tip. If a descriptor was paid in that
   * range, its history is read up to the tip, since its balance would be wrong otherwise.
   */
  rescan(fromHeight: number, toHeight?: number): Promise<void>;
  /** Ends a rescan, which then rejects. Returns whether there was one. */
  abortRescan(): boolean;
  /** Writes only this wallet to a file that `restore` accepts. */
  backup(path: string): Promise<void>;
}

/** All wallets of a node, kept in one file. */
export interface Wallets {
  create(name: string, options?: CreateWalletOptions): Promise<Wallet>;
  restore(name: string, backupPath: string, atStart?: boolean): Promise<Wallet>;
  load(name: string, atStart?: boolean): Promise<Wallet>;
  unload(name: string, atStart?: boolean): Promise<void>;
  /** The wallets that follow the chain. */
  loaded(): readonly Wallet[];
  /** The names of all wallets in the file. */
  names(): readonly string[];
  get(name: string): Wallet | undefined;
  /** The wallet `default`, which the REST API and the miner use. Created without a passphrase if it is missing. */
  defaultWallet(): Promise<Wallet>;
  /** Reloads all wallets after a UTXO snapshot changed the history. Those that need missing blocks stay unloaded. */
  reload(): Promise<void>;
  /** Checks the wallet file. If it is damaged, writes it anew from memory, and resolves with what was wrong. */
  scrub(): Promise<Damage | undefined>;
  /** Whether a script belongs to any wallet of the file, even one that is not loaded. */
  owns(script: Buffer): boolean;
  /** The outpoints (`outPointKey`) that the wallets' unconfirmed transactions spend. */
  inputsOfUnconfirmed(): ReadonlySet<string>;
  /** Whether a wallet is reading its history from the chain. */
  readonly isReading: boolean;
  subscribe(listener: (event: WalletEvent) => void): () => void;
  close(): Promise<void>;
}
