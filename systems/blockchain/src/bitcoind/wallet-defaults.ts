/** Translates `bitcoind`'s options for wallets. What is refused, and what is only warned of, is as in Bitcoin Core. */
import { BlockchainError } from "../errors.ts";
import { defaultPolicy } from "../mempool/default-policy.ts";
import type { WalletDefaults } from "../wallet/config.ts";
import { type AddressType, addressTypes } from "../wallet/types.ts";
import type { OptionName } from "./options.ts";
import type { Options } from "./read-options.ts";

const throwConfigError = (message: string): never => {
  throw new BlockchainError("config", message);
};

/** Throws BlockchainError `config`. */
export function walletDefaultsOf(options: Options): WalletDefaults {
  if (!options.disablewallet) checkFees(options);
  const perByte = (rate: number | undefined): number | undefined => (rate === undefined ? undefined : rate / 1000);
  return {
    addressType: parseAddressType("address", options.addresstype),
    hasAllTypes: true,
    changeType: parseAddressType("change", options.changetype),
    replaceable: options.walletrbf,
    defaultFeeRate: perByte(options.paytxfee),
    fallbackFeeRate: perByte(options.fallbackfee),
    lowestFeeRate: perByte(options.mintxfee),
    highestFee: options.maxtxfee,
    confirmationTarget: options.txconfirmtarget,
    spendsUnconfirmedChange: options.spendzeroconfchange,
    rejectsLongChains: options.walletrejectlongchains,
    avoidPartialSpends: options.avoidpartialspends,
    maxApsFee: options.maxapsfee,
    gapLimit: gapLimitOf(options),
    persistsCoinLocks: false,
    // Bitcoin Core loads only wallets that it was told to load.
    staysLoaded: false,
  };
}

function parseAddressType(purpose: "address" | "change", text: string | undefined): AddressType | undefined {
  const type = addressTypes.find((each) => each === text);
  return text === undefined || type !== undefined ? type : throwConfigError(`Unknown ${purpose} type '${text}'`);
}

/** Loading a wallet derives this many addresses of each kind. */
const MAX_IN_KEYPOOL = 100_000;

function gapLimitOf({ keypool }: Options): number | undefined {
  if (keypool === undefined) return undefined;
  return keypool > MAX_IN_KEYPOOL
    ? throwConfigError(`-keypool can be at most ${MAX_IN_KEYPOOL} here`)
    : Math.max(1, keypool);
}

const formatBtc = (satoshis: number): string => (satoshis / 1e8).toFixed(8);

/** Nodes would not relay payments with lower fees than this. */
function checkFees({ paytxfee, maxtxfee, minrelaytxfee: min = defaultPolicy.minRelayFeeRate }: Options): void {
  const refuse = (name: string, amount: number, why: string): never =>
    throwConfigError(`Invalid amount for -${name}=<amount>: '${formatBtc(amount)}' (must be at least ${why})`);
  const rate = `${formatBtc(min)} BTC/kvB`;
  if (paytxfee !== undefined && paytxfee < min) refuse("paytxfee", paytxfee, rate);
  if (maxtxfee !== undefined && maxtxfee < min)
    refuse("maxtxfee", maxtxfee, `the minrelay fee of ${rate} to prevent stuck transactions`);
}

/** For each fee option: the amount in satoshis above which it counts as very high, and the rest of the warning. */
const HIGH_FEE_WARNINGS: readonly (readonly [name: OptionName, above: number, meaning: string])[] = [
  ["mintxfee", 1_000_000, "This is the minimum transaction fee you pay on every transaction."],
  [
    "maxapsfee",
    10_000,
    "This is the maximum transaction fee you pay (in addition to the normal fee) to prioritize partial spend avoidance over regular coin selection.",
  ],
  ["fallbackfee", 1_000_000, "This is the transaction fee you may pay when fee estimates are not available."],
  ["paytxfee", 1_000_000, "This is the transaction fee you will pay if you send a transaction."],
  ["maxtxfee", 100_000_000, "Fees this large could be paid on a single transaction."],
];

/** Warnings about fees that are probably a mistake. */
export const highFees = (options: Options): readonly string[] =>
  HIGH_FEE_WARNINGS.filter(([name, above]) => Number(options[name] ?? 0) > above).map(
    ([name, , meaning]) => `-${name} is set very high! ${meaning}`,
  );
