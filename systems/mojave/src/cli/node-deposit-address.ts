/** `mojave-node deposit-address`: gets an account's deposit address, and checks that only the signers can spend from it. */

import { writeErr, writeOut } from "@coracle/base/terminal";
import { areEqual, EMPTY } from "@coracle/evm";
import { type ConfigOf, setting } from "@coracle/pod";
import { Command } from "commander";
import { networkOf } from "../bitcoin/keys.ts";
import { depositAddressOf } from "../bridge/deposits/deposit-address.ts";
import { scriptOf } from "../bridge/ledger/payout.ts";
import { chainOfAddress, parseCustody } from "../custody/setting.ts";
import { parseAccount } from "../deposits/requests.ts";
import { MojaveError } from "../errors.ts";
import { addOptions } from "../options/table.ts";
import { callNode, LOCAL_NODE } from "./call-node.ts";

const OPTIONS = {
  node: setting.string({ placeholder: "<url>", help: "JSON-RPC of the node to ask", default: LOCAL_NODE }),
  custody: setting.string({
    placeholder: "<text>",
    env: "CUSTODY",
    help: "the rollup's vaults, as its signers publish them; the address is derived from them too, and must be the same",
  }),
};

export const depositAddressCommand = (): Command =>
  addOptions(new Command("deposit-address").exitOverride(), OPTIONS)
    .description("print an account's own address on Bitcoin, which the sequencers watch from then on")
    .argument("<account>", "its address on the rollup")
    .action(async (account: string, { node, custody }: ConfigOf<typeof OPTIONS>) => {
      parseAccount(account);
      const address = String(await callNode(node, "moj_getDepositAddress", [account]));
      if (custody) requireDerived(address, account, custody);
      else writeErr("This is the word of that node. To check it against the signers' keys, add --custody.\n");
      writeOut(`${address}\n`);
    });

/** Throws `invalid` unless this is the account's address at one of the vaults. */
export function requireDerived(address: string, account: string, custody: string): void {
  const chain = chainOfAddress(address);
  const [{ vaults }, script] = [parseCustody(custody, chain), scriptOf(address, networkOf(chain)) ?? EMPTY];
  const derived = vaults.map((vault) => depositAddressOf(vaults[0].script, vault, parseAccount(account)).script);
  if (!derived.some((each) => areEqual(each, script)))
    throw new MojaveError(
      "invalid",
      `The node's answer is no address of ${account} at these vaults. Send nothing to it. Check --custody, or ask another node.`,
    );
}
