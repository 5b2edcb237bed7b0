/** Deploys the bridge for a genesis on any Ethereum, from an account of one's own. */
import { setTimeout as delay } from "node:timers/promises";
import { fromHex, signTransaction, toChecksumAddress, toHex } from "@coracle/evm";
import { ContractClient } from "../bridge/contract-client.ts";
import type { EthereumNode } from "../bridge/ethereum-node.ts";
import { readChainId } from "../bridge/identity.ts";
import { MezoError, messageOf } from "../errors.ts";
import { evmChainId } from "../genesis/chain-id.ts";
import { initialSignersOf } from "../genesis/initial-signers.ts";
import type { Genesis } from "../genesis/types.ts";
import type { Account } from "../keys/account.ts";
import { btc } from "../precompiles/btc.ts";
import { bridgeCreation } from "./creation.ts";
import type { Receipt } from "./sender.ts";

const POLL_MS = 1000;

export interface DeploymentOptions {
  readonly node: EthereumNode;
  readonly genesis: Genesis;
  /** Pays the deployment's fee, and has no rights in the contract. */
  readonly account: Account;
  /** Called with the hash of the transaction, once the node has it. */
  readonly onSent: (hash: string) => void;
  readonly signal: AbortSignal;
}

/** Resolves with the contract's address. Rejects with MezoError `config`, and sends nothing, if it would be unsafe. */
export async function deployFor(options: DeploymentOptions): Promise<string> {
  const { node, genesis, account, onSent, signal } = options;
  const chainId = await readChainId(node, signal);
  const token = await checkedToken(node, genesis, chainId);
  const validators = initialSignersOf(genesis);
  if (validators.length === 0) refuse("No validator of the genesis has the bridge privilege, so nobody could pay out");
  const [from, data] = [toHex(account.address), bridgeCreation(token, validators, evmChainId(genesis.chain_id))];
  const call = async (method: string, ...params: readonly unknown[]) =>
    BigInt(String(await node.request(method, params, signal)));
  const tip = await call("eth_maxPriorityFeePerGas");
  const fields = {
    type: 2,
    chainId: BigInt(chainId),
    nonce: await call("eth_getTransactionCount", from, "pending"),
    to: undefined,
    value: 0n,
    data: fromHex(data),
    gasLimit: ((await call("eth_estimateGas", { from, data })) * 12n) / 10n,
    maxPriorityFeePerGas: tip,
    maxFeePerGas: 2n * (await call("eth_gasPrice")) + tip,
    accessList: [],
  } as const;
  const { encoded, hash } = signTransaction(fields, account.privateKey);
  await node.request("eth_sendRawTransaction", [toHex(encoded)], signal);
  onSent(toHex(hash));
  return waitForContract(node, toHex(hash), signal);
}

function refuse(reason: string): never {
  throw new MezoError("config", `${reason}. Nothing was sent.`);
}

async function checkedToken(node: EthereumNode, { app_state }: Genesis, chainId: number): Promise<string> {
  const { source_btc_token: token, source_chain_id: genesisChainId } = app_state.bridge;
  if (!token || !genesisChainId)
    refuse(
      "The genesis names no real token. Make one with: mezod testnet init-files --token ADDRESS --ethereum-chain-id ID",
    );
  if (Number(genesisChainId) !== chainId)
    refuse(`The genesis names chain ${genesisChainId}, and the Ethereum node is on chain ${chainId}`);
  if (app_state.bank.balances.some(({ coins }) => coins.some(({ amount }) => BigInt(amount) > 0n)))
    refuse("The genesis gives coins to accounts, which could withdraw them and take the tBTC of depositors");
  const [decimals] = await new ContractClient(node)
    .view({ ...btc, address: fromHex(token) }, "decimals")
    .catch((error: unknown) => refuse(`No token answers at ${token} (${messageOf(error)})`));
  if (decimals !== 18n) refuse(`The token has ${decimals} decimals, and the chain's coin has 18`);
  return token;
}

async function waitForContract(node: EthereumNode, hash: string, signal: AbortSignal): Promise<string> {
  try {
    for (; ; await delay(POLL_MS, undefined, { signal })) {
      const receipt = (await node.request("eth_getTransactionReceipt", [hash], signal)) as Receipt | null;
      if (receipt?.status === "0x1" && receipt.contractAddress)
        return toChecksumAddress(fromHex(receipt.contractAddress));
      if (receipt) break;
    }
  } catch (cause) {
    const advice = "Its receipt will have the contract's address. Don't deploy again before you have looked";
    throw new MezoError("unreachable", `${hash} was sent, and not seen in a block (${messageOf(cause)}). ${advice}.`, {
      cause,
    });
  }
  throw new MezoError("invalid", `Transaction ${hash} is in a block, and failed.`);
}
