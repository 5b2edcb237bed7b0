/**
 * The wallet's interface for JSON-RPC, the REST API and the miner. They use only these types.
 *
 * Amounts are satoshis and times are seconds since 1970. Transaction ids and block hashes are hexadecimal text, in the
 * form that people see. Methods that hand out or change something lasting resolve once the wallet file is on disk.
 */

import type { Expansion } from "../descriptors/scripts.ts";

/** Bitcoin Core's names for P2PKH (BIP 44), P2SH-P2WPKH (BIP 49), P2WPKH (BIP 84) and P2TR (BIP 86). */
export type AddressType = "legacy" | "p2sh-segwit" | "bech32" | "bech32m";
export const addressTypes: readonly AddressType[] = ["legacy", "p2sh-segwit", "bech32", "bech32m"];

export interface CreateWalletOptions {
  /** The BIP 39 mnemonic of an existing wallet to restore. Without it, a new one is generated. */
  readonly mnemonic?: string | undefined;
  /** BIP 39's optional passphrase, which extends the mnemonic. Not the passphrase that encrypts the secret. */
  readonly mnemonicPassphrase?: string | undefined;
  /** The length of a new mnemonic: 12 words have 128 bits, 24 words have 256. */
  readonly mnemonicWords?: 12 | 15 | 18 | 21 | 24 | undefined;
  /** Encrypts the stored secret. Without it, only the file's mode 0600 protects the secret. */
  readonly passphrase?: string | undefined;
  /** The height from which to look for payments to this wallet. Default: 0. */
  readonly birthday?: number | undefined;
  /** Creates a wallet without a mnemonic, for imported descriptors only. */
  readonly blank?: boolean | undefined;
  /** Creates a blank wallet that takes only descriptors without private keys, and can't sign. */
  readonly watchOnly?: boolean | undefined;
  /** Bitcoin Core's `avoid_reuse`: coin selection skips addresses that were already spent from. */
  readonly avoidReuse?: boolean | undefined;
  /** Whether the wallet is loaded when the node starts. Default: `WalletDefaults.staysLoaded`. */
  readonly atStart?: boolean | undefined;
}

export interface Balances {
  /** The amount that can be spent: confirmed, mature coins and the change of our own unconfirmed payments. */
  readonly trusted: number;
  /** Unconfirmed payments from others. */
  readonly pending: number;
  /** Block rewards that are not mature yet. */
  readonly immature: number;
  /** The part of `trusted` that is confirmed. */
  readonly confirmed: number;
  /** Coins of addresses that were spent from, if `avoidReuse` is on. */
  readonly used?: number | undefined;
}

/**
 * The state of a transaction. `depth` is 1 in the tip. It is negative if a block contains another transaction that
 * spends the same inputs: -1 if that block is the tip.
 */
export type TransactionStatus =
  | {
      readonly kind: "confirmed";
      readonly depth: number;
      readonly height: number;
      readonly blockHash: string;
      readonly blockTime: number;
      readonly blockIndex: number;
    }
  | { readonly kind: "mempool" }
  /** In neither a block nor the mempool. It may come back, so its coins stay reserved until it is abandoned. */
  | { readonly kind: "inactive" }
  /** It can't be confirmed, because a block or an invalid parent conflicts with it. */
  | { readonly kind: "conflicted"; readonly depth: number }
  | { readonly kind: "abandoned" };

export interface Coin {
  readonly txid: string;
  readonly vout: number;
  readonly value: number;
  /** Undefined for imported scripts without an address. */
  readonly address: string | undefined;
  readonly script: Buffer;
  readonly label: string | undefined;
  /** 0 while unconfirmed. */
  readonly depth: number;
  readonly coinbase: boolean;
  /** Whether it may be selected as an input: it must be mature, not locked, and either confirmed or our own change. */
  readonly spendable: boolean;
  /** Whether it counts towards the trusted balance: as `spendable`, but it may be locked. */
  readonly trusted: boolean;
  /** Whether the wallet knows the scripts and public keys that are needed to spend it. */
  readonly solvable: boolean;
  readonly locked: boolean;
  readonly change: boolean;
  /** Whether a coin of the same address was spent before. */
  readonly reused: boolean;
}

/** An entry in the account history: a payment in or out. A payment with two outputs to us has two entries. */
export interface HistoryEntry {
  readonly txid: string;
  readonly category: "send" | "receive" | "generate" | "immature" | "orphan";
  readonly address: string | undefined;
  readonly script: Buffer;
  readonly vout: number;
  /** Negative for `send`. */
  readonly amount: number;
  /** Negative. Only for `send` entries whose inputs are all ours. */
  readonly fee: number | undefined;
  readonly label: string | undefined;
  readonly status: TransactionStatus;
  /** When we first saw the transaction, or the time of its block. */
  readonly time: number;
  /** When we first saw the transaction. */
  readonly received: number;
  readonly replaceable: boolean;
  readonly replacedBy: string | undefined;
  readonly replaces: string | undefined;
  readonly comment: string | undefined;
}

export interface WalletTransaction {
  readonly txid: string;
  readonly wtxid: string;
  /** Whether only we could invalidate it. */
  readonly trusted: boolean;
  /** Other transactions of the wallet that spend one of its inputs. */
  readonly conflicts: readonly string[];
  /** What the wallet gained or lost, not counting the fee. */
  readonly amount: number;
  /** Negative. Only if all inputs are ours. */
  readonly fee: number | undefined;
  readonly status: TransactionStatus;
  readonly time: number;
  readonly hex: string | undefined;
  readonly entries: readonly HistoryEntry[];
  /** How many outputs it has. Those of a block reward count only if they are ours. */
  readonly outputs: number;
}

/** Which addresses a caller cares about. It only saves reading their old mining rewards: the caller must still filter. */
export type PayeeFilter = (payee: Pick<Coin, "script" | "address" | "label">) => boolean;

/** Old mining rewards that don't match are left out. Other coins are listed in any case. */
export interface CoinQuery {
  readonly minDepth?: number;
  readonly maxDepth?: number;
  readonly payees?: PayeeFilter | undefined;
}

export interface HistoryQuery {
  /** Our own change has entries only with this, or if it has a label. */
  readonly withChange?: boolean;
  /** Transactions in blocks up to this height are left out. */
  readonly afterHeight?: number;
  readonly payees?: PayeeFilter | undefined;
}

/** An amount that counts towards the trusted balance: one coin, or the old mining rewards of an address. */
export type TrustedAmount = Pick<Coin, "address" | "value" | "reused">;

export interface AddressRecord {
  readonly address: string;
  readonly label: string | undefined;
  /** Undefined if an imported script has an address of no known type. */
  readonly type: AddressType | undefined;
  readonly change: boolean;
  /** For example m/84'/1'/0'/0/5. Undefined for several keys, or one without a path. */
  readonly path: string | undefined;
  readonly publicKey: Buffer | undefined;
  readonly used: boolean;
  /** Whether it was handed out, or a later address of its kind was paid. */
  readonly handedOut: boolean;
}

export interface Payment {
  readonly address: string;
  readonly amount: number;
}

export interface SendOptions {
  /** In satoshis per virtual byte. Default: the estimate for `confirmationTarget` blocks. */
  readonly feeRate?: number | undefined;
  readonly confirmationTarget?: number | undefined;
  /** In satoshis. A payment that costs more is refused with `fee-changed`. */
  readonly maxFee?: number | undefined;
  /** Uses only coins of these addresses. Change still goes to the wallet's change branch. */
  readonly fromAddresses?: readonly string[] | undefined;
  /** The receivers' addresses from whose payments the fee is subtracted. */
  readonly subtractFeeFrom?: readonly string[] | undefined;
  /** Whether to signal BIP 125, so that the fee can be raised later. Default: true. */
  readonly replaceable?: boolean | undefined;
  readonly comment?: string | undefined;
  /** Spends coins of addresses that were spent from, too. */
  readonly includeReused?: boolean | undefined;
  /** Called with the signed payment. It goes out only once this resolves, and not at all if it rejects. */
  readonly onSigned?: ((sent: SentPayment) => Promise<void>) | undefined;
}

export interface SentPayment {
  readonly txid: string;
  readonly fee: number;
  readonly vsize: number;
  /** Where the fee rate came from. */
  readonly feeReason?: string | undefined;
}

export interface WalletInfo {
  readonly name: string;
  readonly birthday: number;
  readonly encrypted: boolean;
  /** Until when the wallet can sign, in seconds since 1970. 0 if it is locked, undefined if it has no passphrase. */
  readonly unlockedUntil: number | undefined;
  readonly transactions: number;
  /** Undefined for a wallet without a mnemonic. */
  readonly fingerprint: string | undefined;
  /** The height up to which blocks have been processed. */
  readonly height: number;
  readonly scanning: boolean;
  readonly scan: Scan | undefined;
  /** False for a wallet that only watches. */
  readonly hasPrivateKeys: boolean;
  /** Whether it has no scripts yet. */
  readonly isBlank: boolean;
  readonly avoidReuse: boolean;
  /** How many addresses are watched that were neither handed out nor paid. */
  readonly unusedAddresses: number;
  readonly unusedChangeAddresses: number;
  /** In satoshis per virtual byte, for payments that name none. */
  readonly defaultFeeRate: number | undefined;
}

export interface WalletEvent {
  readonly wallet: string;
  /**
   * `payment`: first seen. `confirmed`: now in a block. `unconfirmed`: its block left the chain. `dropped`: it left the
   * mempool without being confirmed.
   */
  readonly kind: "payment" | "confirmed" | "unconfirmed" | "dropped";
  readonly txid: string;
  readonly amount: number;
}

/** An output descriptor of a wallet (BIP 380), with its checksum and without private keys. */
export interface WalletDescriptor {
  readonly text: string;
  /** With its private keys, as it was imported. Undefined if there are none. Throws `locked`. */
  readonly privateText: () => string | undefined;
  readonly isChange: boolean;
  /** Whether new addresses come from it. */
  readonly isActive: boolean;
  readonly isImported: boolean;
  /** The first index that was not handed out yet. */
  readonly next: number;
  /** The first and last index that is watched. Undefined if it has only one. */
  readonly range: readonly [first: number, last: number] | undefined;
  /** Seconds since 1970, as they were given with the import. */
  readonly timestamp: number | undefined;
  readonly birthday: number;
}

/** What a wallet knows about one of its scripts. */
export interface ScriptInfo {
  /** Without its checksum. Undefined if the script is not solvable. */
  readonly descriptor: string | undefined;
  /** The descriptor that the script comes from, with its checksum. */
  readonly parent: string;
  readonly solution: Expansion | undefined;
  readonly timestamp: number | undefined;
}

export interface LabelledAddress {
  readonly address: string;
  readonly label: string;
  readonly isOwn: boolean;
}

/** A rescan in progress. */
export interface Scan {
  /** Milliseconds since 1970. */
  readonly sinceMs: number;
  /** The part of the scripts that was looked up, from 0 to 1. */
  readonly progress: number;
}

export type Purpose = 44 | 49 | 84 | 86;

/** What an address has received in old mining rewards. `depth` is that of the newest. */
export interface RewardTotal {
  readonly address: string | undefined;
  readonly amount: number;
  readonly depth: number;
}
