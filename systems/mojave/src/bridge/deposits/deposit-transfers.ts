/** The state of each payment to the bridge, up to its mint or refund, from any sequencer's own data. */
import type { Transfer } from "@coracle/bridge";
import { fromHex, toChecksumAddress } from "@coracle/evm";
import { mintIn, nextMintNumber, WEI_PER_SATOSHI } from "../../records/mints.ts";
import { recordNames, textIn } from "../../records/names.ts";
import type { Records } from "../../records/records.ts";
import { mintOfDeposit, uncreditedDeposit } from "./deposits.ts";
import { refundOf } from "./refunds.ts";
import { ARRIVING, decodeUnswept, type UnsweptCoin, unsweptAt, unsweptOf } from "./unswept.ts";

type Progress = Pick<Transfer, "state" | "waitsFor">;

const WEI_PER_GWEI = 10n ** 9n;
export const NEXT_BLOCK = "the next block of the rollup";
/** Anybody can add unswept coins, so a status does not count them all. */
const MAX_COUNTED = 1_000;

export const isoOf = (seconds: number): string => new Date(seconds * 1000).toISOString();
const weiOf = (satoshis: string): string => String(BigInt(satoshis) * WEI_PER_SATOSHI);

/** What a transaction pays to the vault, and then each of its unswept coins. */
export function depositTransfers(records: Records, id: string): readonly Transfer[] {
  const coins = unsweptOf(records, id);
  const forgotten = [...records.list(recordNames.forwardedBy(`${id}:`))].flatMap(([name, txid]) => {
    const outpoint = name.slice(recordNames.forwardedBy("").length);
    if (coins.some((coin) => coin.outpoint === outpoint)) return [];
    return forwardedTransfer(records, outpoint, Buffer.from(txid).toString()) ?? [];
  });
  return [depositTransfer(records, id) ?? [], coins.map((coin) => unsweptTransfer(records, coin)), forgotten].flat();
}

/** Undefined until the deposit is in a block of Bitcoin. */
export function depositTransfer(records: Records, id: string): Transfer | undefined {
  const identity = { id, direction: "deposit", transactions: { bitcoin: id } } as const;
  const number = mintOfDeposit(records, id);
  const mint = number === undefined ? undefined : mintIn(records, number);
  if (number !== undefined && mint) {
    const amount = String(mint.gwei * WEI_PER_GWEI);
    return { ...identity, ...mintProgress(records, id, number), amount, to: toChecksumAddress(mint.to) };
  }
  const refund = refundOf(records, id);
  if (refund?.deposit)
    return { ...identity, ...refunded(id, refund.by), amount: weiOf(refund.deposit.satoshis), to: "" };
  const uncredited = uncreditedDeposit(records, "unnamed", id) ?? uncreditedDeposit(records, "confirming", id);
  if (!uncredited) return undefined;
  const { satoshis, to, height, time } = uncredited;
  const progress: Progress = to
    ? { state: "confirming", waitsFor: `more confirmations of Bitcoin's block ${height}` }
    : (orderedRefund(records, id) ?? stuck("it does not name exactly one account, as 20 bytes after OP_RETURN"));
  return { ...identity, ...progress, amount: weiOf(satoshis), to, since: isoOf(time) };
}

function mintProgress(records: Records, id: string, mint: bigint): Progress {
  if (records.get(recordNames.uncredited("undone", id))) return { state: "undone" };
  return mint < nextMintNumber(records) ? { state: "credited" } : { state: "waiting", waitsFor: NEXT_BLOCK };
}

const stuck = (why: string): Progress => ({ state: "stuck", waitsFor: `the operator: ${why}` });

const refunded = (bitcoin: string, refund: string) =>
  ({ state: "returned", reason: "it was refunded on Bitcoin", transactions: { bitcoin, refund } }) as const;

function orderedRefund(records: Records, id: string): Progress | undefined {
  const address = textIn(records, recordNames.refundOrder(id));
  return address ? { state: "waiting", waitsFor: `its refund to ${address} to be signed and confirmed` } : undefined;
}

/** Once forwarded, it has the state and the amount of its forward. */
function unsweptTransfer(records: Records, coin: UnsweptCoin): Transfer {
  const { outpoint: id, spentBy } = coin;
  const [bitcoin, to] = [id.slice(0, 64), coin.to && toChecksumAddress(fromHex(coin.to))];
  const identity = { id, direction: "deposit", transactions: { bitcoin }, amount: weiOf(coin.satoshis), to } as const;
  if (!spentBy) return { ...identity, ...(orderedRefund(records, id) ?? unspentProgress(records, coin)) };
  if (coin.isRefunded) return { ...identity, ...refunded(bitcoin, spentBy) };
  const isForwarded = records.get(recordNames.forward(id)) || records.get(recordNames.late(id));
  const forwarded = isForwarded && forwardedTransfer(records, id, spentBy);
  return forwarded ?? { ...identity, ...stuck(`${spentBy} has spent it, and is neither a forward nor a refund`) };
}

function forwardedTransfer(records: Records, id: string, spentBy: string): Transfer | undefined {
  const [forward] = depositTransfers(records, spentBy);
  if (!forward) return undefined;
  const transactions = { ...forward.transactions, bitcoin: id.slice(0, 64), forward: spentBy };
  // A forward that a move has overtaken is an unswept coin itself, and is refunded under its own id.
  return { ...forward, id: forward.id.includes(":") && forward.state === "waiting" ? forward.id : id, transactions };
}

function unspentProgress(records: Records, { outpoint, to, vault, isCoinbase }: UnsweptCoin): Progress {
  if (!to)
    return stuck(isCoinbase ? "it is in a coinbase" : "it names no account, or its transaction has a credit already");
  const when = vault
    ? "once it can be signed, if the fee takes at most a tenth"
    : "once the reserves have reached or passed the address that it paid, if the fee takes at most half";
  return {
    state: unsweptAt(records, outpoint) ? "waiting" : "confirming",
    waitsFor: `its forward to the vault to be confirmed, which is sent ${isCoinbase ? "after 100 blocks, " : ""}${when}`,
  };
}

/** A notice for the status. Undefined if no coin is unswept. */
export function unsweptNotice(records: Records): string | undefined {
  const coins = [recordNames.unswept(""), recordNames.late(""), ARRIVING]
    .flatMap((prefix) => Array.from(records.list(prefix, { limit: MAX_COUNTED }), (row) => decodeUnswept(...row)))
    .filter(({ spentBy }) => !spentBy);
  const [largest] = coins.sort((a, b) => Number(b.satoshis) - Number(a.satoshis));
  if (!largest) return undefined;
  if (coins.length === 1) return `1 payment is not forwarded or refunded yet: ${largest.outpoint}`;
  const count = coins.length < MAX_COUNTED ? coins.length : `at least ${MAX_COUNTED}`;
  return `${count} payments are not forwarded or refunded yet, such as ${largest.outpoint}`;
}
