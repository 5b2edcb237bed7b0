/** The settings and dependencies that the node passes to its wallets. */
import type { AddressPrefixes } from "../address/prefixes.ts";
import type { ScryptCost } from "./file/seal.ts";
import type { WalletChain, WalletPool } from "./ports.ts";
import type { AddressType } from "./types.ts";

/** What a wallet needs to know about the network. `Network` in consensus/params.ts has it. */
export interface WalletNetwork extends AddressPrefixes {
  readonly name: string;
  readonly coinType: number;
  readonly coinbaseMaturity: number;
  readonly base58: AddressPrefixes["base58"] & { readonly extPublic: number; readonly extPrivate: number };
}

/** What wallets do unless a request says otherwise. */
export interface WalletDefaults {
  /** The type of new addresses. Default: `bech32`. */
  readonly addressType?: AddressType | undefined;
  /** Whether new wallets get accounts for all address types. Default: `bech32` and `bech32m`, others on demand. */
  readonly hasAllTypes?: boolean | undefined;
  /** The type of change, if the wallet has such addresses. Default: like the payments. */
  readonly changeType?: AddressType | undefined;
  /** Whether payments signal BIP 125. Default: true. */
  readonly replaceable?: boolean | undefined;
  /** In satoshis per virtual byte, for payments that name no fee rate. Default: an estimate. */
  readonly defaultFeeRate?: number | undefined;
  /** In satoshis per virtual byte, for payments while there is no estimate. 0 refuses them. Default: 2. */
  readonly fallbackFeeRate?: number | undefined;
  /** The lowest fee rate of a payment, in satoshis per virtual byte. Default: what the mempool accepts. */
  readonly lowestFeeRate?: number | undefined;
  /** The highest fee of a payment, in satoshis. Default: a tenth of a coin. */
  readonly highestFee?: number | undefined;
  /** In blocks, for the estimates of payments that name no target. Default: 6. */
  readonly confirmationTarget?: number | undefined;
  /** Whether to spend our own change before it is in a block. Default: true. */
  readonly spendsUnconfirmedChange?: boolean | undefined;
  /** Whether to refuse a payment that exceeds the mempool's ancestor or descendant limits. Default: true. */
  readonly rejectsLongChains?: boolean | undefined;
  /**
   * Whether a payment spends all coins of an address or none. It shows less of the wallet to others, but may cost more.
   * Default: only in wallets that avoid reuse.
   */
  readonly avoidPartialSpends?: boolean | undefined;
  /** The extra fee to accept for avoiding partial spends when that is off, in satoshis. -1: never try. Default: 0. */
  readonly maxApsFee?: number | undefined;
  /**
   * The gap limit: how many addresses to watch after the last used one. Restoring a wallet finds no payments to later
   * addresses. Default: 100, and 1000 of imported descriptors.
   */
  readonly gapLimit?: number | undefined;
  /** Whether coins stay locked after a restart if a request does not say so. Default: true. */
  readonly persistsCoinLocks?: boolean | undefined;
  /** Whether wallets that are loaded when the node stops are loaded at its next start too. Default: true. */
  readonly staysLoaded?: boolean | undefined;
}

export interface WalletConfig extends WalletDefaults {
  readonly network: WalletNetwork;
  readonly chain: WalletChain;
  readonly pool: WalletPool;
  /** In milliseconds. */
  readonly now: () => number;
  /**
   * A random number from 0 to below n, which determines the position of the change output. Default: cryptographically
   * secure.
   */
  readonly random?: (n: number) => number;
  /** Called for errors that no caller would see. */
  readonly onError?: (message: string, error: unknown) => void;
  /** The cost of scrypt. Tests use a lower one. */
  readonly cost?: ScryptCost;
}
