/** The flags and environment variables of `mezod ethereum-sidecar`. */

import { writeErr } from "@coracle/base/terminal";
import { type Command, Option } from "commander";
import { DEFAULT_MAX_FEE_GWEI } from "../bridge/fees.ts";
import { NETWORKS, type Network } from "../bridge/networks.ts";
import { MezoError } from "../errors.ts";
import { readText } from "../files.ts";
import { type Account, accountFromMnemonic, isMnemonic } from "../keys/account.ts";
import { versionOf } from "../version.ts";

const PREFIX = "ethereum-sidecar.server.";
/** It has no flag, because others can see command lines. */
const MNEMONIC = "MEZOD_ETHEREUM_SIDECAR_SERVER_MNEMONIC";

/** The names are mezod's, except for `bridge-address`, because mezod has the contract's address compiled in. */
const OPTIONS = {
  address: ["where validators ask, host:port", "0.0.0.0:7500"],
  "ethereum-node-address": ["an Ethereum node: ws://, wss://, http:// or https://", "ws://127.0.0.1:8546"],
  network: [Object.keys(NETWORKS).join(" | "), "sepolia"],
  "bridge-address": [
    "address of the BitcoinBridge contract (default on the network `developer`: the one of mezod testnet ethereum)",
    undefined,
  ],
  "mnemonic-file": [
    "recovery phrase of the account that pays Ethereum's fees for withdrawals (default: an account of the node)",
    undefined,
  ],
  "max-fee-gwei": [
    "the most that this account pays for a unit of gas; above it, withdrawals wait",
    String(DEFAULT_MAX_FEE_GWEI),
  ],
  "batch-size": ["blocks to ask for at once where the node refuses more", "1000"],
  "requests-per-minute": ["most requests to the Ethereum node", "600"],
} as const;
type Name = keyof typeof OPTIONS;

const ABOUT = `Follows what is locked in the BitcoinBridge contract on Ethereum and serves it to validators by gRPC.

The node's address may hold a key, which a command line shows to everybody on the machine: put it into the variable.
The recovery phrase of the account that pays for withdrawals may also be in ${MNEMONIC}.
Health and metrics are on HEALTH_PORT (8080).`;

export function addSidecarCommand(program: Command): void {
  const command = program.command("ethereum-sidecar").summary("follow the bridge on Ethereum").description(ABOUT);
  const flags = new Map<Name, Option>();
  for (const name of Object.keys(OPTIONS) as Name[]) {
    const [about, value] = OPTIONS[name];
    const option = new Option(`--${PREFIX}${name} <value>`, about).env(
      `MEZOD_${(PREFIX + name).toUpperCase().replaceAll(/[.-]/g, "_")}`,
    );
    if (value !== undefined) option.default(value);
    flags.set(name, option);
    command.addOption(option);
  }
  command.action(async (given: Readonly<Record<string, string | undefined>>) => {
    const textOf = (name: Name): string => given[flags.get(name)?.attributeName() ?? ""] ?? "";
    const network = checked("network", textOf("network"), networkPattern, Object.keys(NETWORKS).join(", ")) as Network;
    const file = textOf("mnemonic-file");
    const mnemonic = (file === "" ? (process.env[MNEMONIC] ?? "") : await readText(file)).trim();
    const countOf = (name: Name, text = textOf(name)) => Number(checked(name, text, COUNT, "a whole number above 0"));
    const maxFeeGwei = countOf("max-fee-gwei", textOf("max-fee-gwei") || String(DEFAULT_MAX_FEE_GWEI));
    const options = {
      account: file === "" && mnemonic === "" ? undefined : await feeAccountOf(mnemonic),
      maxFee: BigInt(maxFeeGwei) * 10n ** 9n,
      address: textOf("address"),
      ethereumNodeAddress: textOf("ethereum-node-address"),
      bridgeAddress: checked(
        "bridge-address",
        textOf("bridge-address") || NETWORKS[network].bridge,
        /^0x[0-9a-fA-F]{40}$/,
        "an address, 0x and 40 digits",
      ),
      network,
      batchSize: countOf("batch-size"),
      requestsPerMinute: countOf("requests-per-minute"),
      version: versionOf(),
    };
    const { runSidecar } = await import("../bridge/sidecar.ts");
    await runSidecar(options);
  });
}

/** Wrong words are neither refused nor corrected: their account may be funded, and withdrawals depend on it. */
async function feeAccountOf(mnemonic: string): Promise<Account> {
  const account = await accountFromMnemonic(mnemonic);
  if (!isMnemonic(mnemonic))
    writeErr(
      "Warning: the fee account's recovery phrase is not valid BIP-39: look for capitals, or a misspelt or swapped word. It is used as written. A corrected phrase gives another account, so move any funds first.\n",
    );
  return account;
}

const COUNT = /^[1-9]\d{0,8}$/;
const networkPattern = new RegExp(`^(${Object.keys(NETWORKS).join("|")})$`);

function checked(name: Name, value: string, pattern: RegExp, expected: string): string {
  if (pattern.test(value)) return value;
  throw new MezoError(
    "usage",
    `--${PREFIX}${name} must be ${expected}, and is ${value === "" ? "not given" : value.slice(0, 100)}`,
  );
}
