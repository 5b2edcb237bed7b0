import { mnemonicAccounts, randomAccounts } from "../dev/accounts.ts";
import { developmentGenesis } from "../dev/genesis.ts";
import type { DevelopmentSetup } from "../dev/stored-genesis.ts";
import type { ForkName } from "../forks/rules.ts";
import { UsageError } from "./errors.ts";
import type { Values } from "./options.ts";

const forks: readonly ForkName[] = ["paris", "shanghai", "cancun", "prague", "osaka"];
const ETHER = 10n ** 18n;

/** Creates the genesis and the accounts that the options of `--dev` describe. */
export function developmentSetup(values: Values): DevelopmentSetup {
  const count = values.number("accounts", { min: 0, max: 1_000 }) ?? 10;
  const mnemonic = values.text("mnemonic");
  const accounts = mnemonic === undefined ? randomAccounts(count) : mnemonicAccounts(mnemonic, count);
  const fork = values.text("hardfork") ?? "osaka";
  if (!forks.includes(fork as ForkName)) throw new UsageError(`--hardfork must be one of ${forks.join(", ")}.`);
  const genesis = developmentGenesis({
    accounts,
    chainId: BigInt(values.number("chain-id", { min: 1, max: Number.MAX_SAFE_INTEGER }) ?? 31_337),
    balance: BigInt(values.number("balance", { min: 0, max: 1e12 }) ?? 10_000) * ETHER,
    gasLimit: BigInt(values.number("gas-limit", { min: 21_000, max: 1e12 }) ?? 30_000_000),
    timestamp: BigInt(Math.floor(Date.now() / 1000)),
    fork: fork as ForkName,
  });
  return { genesis, accounts };
}
