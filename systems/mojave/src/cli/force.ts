/** `mojave-node force`: writes a signed transaction to Bitcoin, from where the sequencers must take it. */

import { writeOut } from "@coracle/base/terminal";
import { type Bytes, decodeTransaction, fromHex, toChecksumAddress, toHex } from "@coracle/evm";
import { type ConfigOf, setting } from "@coracle/pod";
import { Command } from "commander";
import { BITCOIN_OPTIONS, requireBitcoinAddress } from "../bitcoin/access.ts";
import { connectBitcoin } from "../bitcoin/client.ts";
import { rpcOf } from "../bitcoin/rpc.ts";
import { MojaveError, messageOf } from "../errors.ts";
import { whyIgnored } from "../forced/envelope.ts";
import { DEADLINE_BLOCKS } from "../forced/queue.ts";
import { sendForced } from "../forced/send.ts";
import { readNetwork } from "../network/network.ts";
import { addOptions } from "../options/table.ts";
import { FEE_OPTIONS, feesOf } from "./fee-options.ts";

const OPTIONS = {
  network: setting.string({
    placeholder: "<name|file>",
    env: "ETHREX_NETWORK",
    help: "the rollup's genesis (default: testnet)",
  }),
  ...BITCOIN_OPTIONS,
  ...FEE_OPTIONS,
};

type Settings = ConfigOf<typeof OPTIONS>;

export const forceCommand = (): Command =>
  addOptions(new Command("force").exitOverride(), OPTIONS)
    .description("write a signed transaction to Bitcoin, so that the sequencers must include it")
    .argument("<transaction>", "in hex, as `cast mktx` prints it")
    .addHelpText("after", "\nThe Bitcoin node's wallet pays. To name one, end --bitcoin.url with /wallet/NAME.")
    // The node command has some of the same options and receives them, so read those too.
    .action((text: string, _: Settings, command: Command) => force(text, command.optsWithGlobals<Settings>()));

async function force(text: string, settings: Settings): Promise<void> {
  const address = requireBitcoinAddress(settings);
  const { raw, sender, hash } = parseTransaction(text, (await readNetwork(settings.network)).chainId);
  const options = { bitcoin: connectBitcoin(address), call: rpcOf(address), ...feesOf(settings) };
  const { reveal, fee } = await sendForced(options, raw);
  writeOut(
    `transaction ${toHex(hash)} of ${toChecksumAddress(sender)}\n` +
      `sent to Bitcoin as ${reveal}, for ${fee} satoshis\n` +
      `If the rollup has its checks on, it must include it within ${DEADLINE_BLOCKS} blocks of Bitcoin after its confirmations.\n` +
      "It is dropped if its nonce is not the next one then, or its sender can't pay.\n",
  );
}

function parseTransaction(text: string, chainId: bigint): { raw: Bytes; sender: Bytes; hash: Bytes } {
  let reason: string | undefined;
  try {
    const raw = fromHex(text);
    reason = whyIgnored(raw, chainId);
    if (reason === undefined) {
      const { sender, hash } = decodeTransaction(raw);
      return { raw, sender, hash };
    }
  } catch (error) {
    reason = `can't be read: ${messageOf(error)}`;
  }
  throw new MojaveError("usage", `Nothing was sent: chain ${chainId} would ignore this transaction, which ${reason}`);
}
