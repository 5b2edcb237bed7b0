/** `mojave-node claim` and `takeover`: the two ways to get coins out without the sequencers. */

import { writeOut } from "@coracle/base/terminal";
import type { ConfigOf } from "@coracle/pod";
import { Command } from "commander";
import { BITCOIN_OPTIONS, requireBitcoinAddress } from "../bitcoin/access.ts";
import { MojaveError } from "../errors.ts";
import { SIGNER_URLS } from "../options/custody.ts";
import { addOptions } from "../options/table.ts";
import { FEE_OPTIONS, feesOf } from "./fee-options.ts";

const OPTIONS = {
  "signer.urls": {
    ...SIGNER_URLS["signer.urls"],
    help: "the signers' exit ports, separated by commas, such as http://HOST:3911",
  },
  ...BITCOIN_OPTIONS,
};

const TAKEOVER_OPTIONS = {
  ...OPTIONS,
  ...FEE_OPTIONS,
};

type Settings = ConfigOf<typeof TAKEOVER_OPTIONS>;

/** The first output of the new commitment chain. Nodes relay one of this value. */
const COMMITTER_SATOSHIS = 1_000n;

export const exitCommands = (): readonly Command[] => [
  addOptions(new Command("claim").exitOverride(), OPTIONS)
    .description("have the signers pay the settled withdrawals, without the sequencers")
    .addHelpText(
      "after",
      "\nIt needs no key and no coins. Run it again to raise the fee of a payout that has missed a block.",
    )
    .action((_, command: Command) => runClaim(command.optsWithGlobals<Settings>())),
  addOptions(new Command("takeover").exitOverride(), TAKEOVER_OPTIONS)
    .description("have the signers name a new sequencers' key, after the old sequencers have failed")
    .addHelpText("after", "\nThe new key comes from PRIVATE_KEY_FILE or PRIVATE_KEY. The Bitcoin node's wallet pays.")
    .action((_, command: Command) => runTakeover(command.optsWithGlobals<Settings>())),
];

async function connect(settings: Settings) {
  const [address, urls] = [requireBitcoinAddress(settings), settings["signer.urls"]];
  if (!urls)
    throw new MojaveError("usage", "Name the signers with --signer.urls, such as http://HOST:3911,http://OTHER:3911.");
  const { connectBitcoin } = await import("../bitcoin/client.ts");
  const { connectExitSigner } = await import("../exit/signers.ts");
  return { address, bitcoin: connectBitcoin(address), signers: urls.map((url) => connectExitSigner(url)) };
}

async function runClaim(settings: Settings): Promise<void> {
  const { bitcoin, signers } = await connect(settings);
  const { claim } = await import("../exit/claim.ts");
  const { kind, numbers, feeRate, txid } = await claim(bitcoin, signers);
  writeOut(
    `${kind === "merge" ? "merges coins for" : "pays"} withdrawal ${numbers.join(", ")}\n` +
      `sent to Bitcoin as ${txid}, at ${feeRate} sat/vB\n` +
      "Run this again if it misses a block, or once it is confirmed if yours is not paid yet.\n",
  );
}

async function runTakeover(settings: Settings): Promise<void> {
  const { address, bitcoin, signers } = await connect(settings);
  const key = (await import("../options/private-key.ts")).configuredKey(undefined, process.env);
  if (!key) throw new MojaveError("usage", "Set PRIVATE_KEY_FILE to a file with the new key: 32 random bytes in hex.");
  const { toChecksumAddress } = await import("@coracle/evm");
  const { rpcOf } = await import("../bitcoin/rpc.ts");
  const { requestTakeover } = await import("../exit/takeover.ts");
  const { sendEnvelope } = await import("../forced/send.ts");
  const { terms, committer, scriptFor } = await requestTakeover(bitcoin, signers, key);
  const options = { bitcoin, call: rpcOf(address), ...feesOf(settings) };
  const { reveal, fee } = await sendEnvelope(options, scriptFor, { script: terms.wallet, value: COMMITTER_SATOSHIS });
  writeOut(
    `takeover ${terms.number} names the sequencers ${toChecksumAddress(terms.account)}\n` +
      `sent to Bitcoin as ${reveal}, for ${fee} satoshis; it counts if it is mined by block ${terms.expiry}\n` +
      `Once it is confirmed, run mojave-sequencer rebuild with this key, and fund the committer at ${committer}.\n`,
  );
}
