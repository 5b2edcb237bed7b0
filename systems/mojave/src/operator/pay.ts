/**
 * Makes payments from the sequencers' account. That account receives the fees and, on a test network, the first coins.
 */
import { addressOfKey, type Chain, fromHex, type Hash, signTransaction, toHex } from "@coracle/evm";
import { createSerialQueue } from "@coracle/pod";
import { MojaveError } from "../errors.ts";
import { newestKey } from "../leader/rotation.ts";
import { waitForEvent } from "../leader/wait-for-event.ts";
import type { Sequencer } from "../sequencer/open.ts";
import { suggestedTip } from "../settlement/fees.ts";

export interface Payment {
  readonly hash: string;
  readonly from: string;
  readonly to: string;
  readonly coins: string;
  /** The height of the block that contains it. */
  readonly height: number;
}

type Sources = Pick<Sequencer, "node" | "records" | "service">;

const DECIMALS = 18;
/** Enough for a recipient that is a simple contract. */
const GAS_LIMIT = 100_000n;
const TIP = 10n ** 9n;
const TIMEOUT_MS = 20_000;
/** Two payments that are made at the same time would get the same nonce. */
const serially = createSerialQueue();

/**
 * Resolves once the payment is in a block. Rejects with `usage` if the address or the amount is invalid, and with
 * `refused` if the recipient is a contract that does not take it.
 */
export async function pay({ node, records, service }: Sources, to = "", coins = ""): Promise<Payment> {
  const transfer = { to: addressOf(to), value: unitsOf(coins) };
  const key = newestKey(records);
  if (!key)
    throw new MojaveError(
      "refused",
      "No sequencer has led yet, so there is no account to pay from. Try again in a moment.",
    );
  const { chain } = node;
  const from = addressOfKey(key);
  const tip = TIP + suggestedTip(records);
  const fees = {
    maxPriorityFeePerGas: tip,
    maxFeePerGas: 2n * (chain.head.baseFeePerGas ?? 0n) + tip,
    gasLimit: GAS_LIMIT,
  };
  const rest = { data: new Uint8Array(), accessList: [] };
  const hash = await serially(async () => {
    const nonce = await service.pool.nonce(from);
    const signed = signTransaction(
      { type: 2, chainId: chain.forks.chainId, nonce, ...fees, ...transfer, ...rest },
      key,
    );
    return service.pool.add(signed.encoded);
  });
  const { block, index } = await positionOf(chain, hash);
  const height = Number(chain.reader.header(block)?.number);
  if (chain.reader.receipts(block)?.[index]?.status === 0)
    throw new MojaveError(
      "refused",
      `Payment ${toHex(hash)} has failed in block ${height}: the contract at ${to} refuses it, or needs more than ${GAS_LIMIT} gas. Only the fee was spent.`,
    );
  return { hash: toHex(hash), from: toHex(from), to, coins, height };
}

/** Rejects with `unreachable` if no block contains the payment for a long time. A later one may still contain it. */
export async function positionOf(chain: Chain, hash: Hash): Promise<{ readonly block: Hash; readonly index: number }> {
  const signal = AbortSignal.timeout(TIMEOUT_MS);
  for (;;) {
    const found = chain.reader.position(hash);
    if (found) return found;
    if (signal.aborted)
      throw new MojaveError(
        "unreachable",
        `Payment ${toHex(hash)} waits for a block, and none has come for ${TIMEOUT_MS / 1000} s. See: mojave-sequencer status`,
      );
    await waitForEvent(TIMEOUT_MS, signal, (wake) => chain.subscribe(wake));
  }
}

function addressOf(text: string): Uint8Array {
  if (/^0x[0-9a-f]{40}$/i.test(text)) return fromHex(text);
  throw new MojaveError("usage", `"${text.slice(0, 50)}" is not an address: that is 0x and 40 hexadecimal digits.`);
}

/** Converts an amount such as `1.5` to the chain's smallest unit. */
function unitsOf(coins: string): bigint {
  const [, whole, fraction = ""] = /^(\d{1,30})(?:\.(\d{1,18}))?$/.exec(coins) ?? [];
  if (whole === undefined)
    throw new MojaveError("usage", `"${coins.slice(0, 50)}" is not an amount: write it as 10 or 0.5.`);
  return BigInt(whole + fraction.padEnd(DECIMALS, "0"));
}
