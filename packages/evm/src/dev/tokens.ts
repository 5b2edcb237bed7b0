/**
 * The development chain's JSON-RPC methods that set ERC-20 balances and allowances. They only use other methods. The
 * server of JSON-RPC imports this module; see `ThreadChain.machine`.
 */
import { randomBytes } from "node:crypto";
import type { CustomMethod, CustomMethods } from "../backend.ts";
import { toHex } from "../bytes/hex.ts";
import { toWord } from "../bytes/integers.ts";
import type { MachineExtensions } from "../execute/machine.ts";
import { failed } from "../rpc/errors.ts";
import { address, readParameters } from "../rpc/parameters.ts";
import type { Address } from "../types.ts";
import { number } from "./parameters.ts";

export const machine: MachineExtensions = { allowsContractSenders: true };

type Call = Parameters<CustomMethod>[1];
interface Access {
  readonly accessList: readonly { readonly address: string; readonly storageKeys: readonly string[] }[];
}

const pad = (account: Address): string => toHex(account).slice(2).padStart(64, "0");

/**
 * Finds the slot whose value this view function returns, and writes the amount there. To find it, overrides each slot
 * that the function reads with a random value in a trial call.
 */
async function setAmount(call: Call, token: Address, data: string, amount: string): Promise<true> {
  const view = { to: toHex(token), data };
  const { accessList } = (await call("eth_createAccessList", view, "latest")) as Access;
  const probe = `0x${randomBytes(8).toString("hex").padStart(64, "0")}`;
  for (const { address: contract, storageKeys } of accessList)
    for (const key of storageKeys) {
      const overrides = { [contract]: { stateDiff: { [key]: probe } } };
      const result = await Promise.resolve(call("eth_call", view, "latest", overrides)).catch(() => undefined);
      if (result !== probe) continue;
      await call("anvil_setStorageAt", contract, key, amount);
      return true;
    }
  throw failed(`${view.to} does not keep this amount in a slot of its own`);
}

/** Uses the selectors of ERC-20's `balanceOf(address)` and `allowance(address,address)`. */
export const methods: CustomMethods = {
  anvil_dealERC20: (given, call) => {
    const [account, token, amount] = readParameters(given, [address, address, number]);
    return setAmount(call, token, `0x70a08231${pad(account)}`, toHex(toWord(amount)));
  },
  anvil_setERC20Allowance: (given, call) => {
    const [owner, spender, token, amount] = readParameters(given, [address, address, address, number]);
    const data = `0xdd62ed3e${pad(owner)}${pad(spender)}`;
    return setAmount(call, token, data, toHex(toWord(amount)));
  },
};
