/** Validates the payment form's address and amount in the browser, while they are typed. */
import { coins, satoshisOf } from "../parts/format.ts";

/** How addresses of each network begin. */
const segwit: Readonly<Record<string, string>> = {
  bc1: "Bitcoin's main network",
  tb1: "Bitcoin's test network",
  bcrt1: "a regtest network",
  cdev1: "a devnet",
};
const own: Readonly<Record<string, string>> = { regtest: "bcrt1", devnet: "cdev1" };
const MIN_ADDRESS_LENGTH = 14;

/** Undefined while nothing is known to be wrong. A checksum can only be checked by the node. */
export function addressMistake(text: string, network: string | undefined): string | undefined {
  const address = text.trim();
  if (address === "") return undefined;
  if (/^bitcoin:./i.test(address))
    return "This wallet can't follow this payment request. Ask for a plain address and amount.";
  const prefix = Object.keys(segwit).find((each) => address.toLowerCase().startsWith(each));
  if (prefix !== undefined && network !== undefined && prefix !== own[network])
    return `This is an address of ${segwit[prefix]}. Coins sent from here can't arrive there.`;
  if (prefix === undefined && /^[13][a-zA-Z0-9]{24}/.test(address))
    return "This is an address of Bitcoin's main network. Coins sent from here can't arrive there.";
  if (/[^a-zA-Z0-9]/.test(address)) return "An address has only letters and digits.";
  return undefined;
}

export const isWholeAddress = (text: string): boolean => text.trim().length >= MIN_ADDRESS_LENGTH;

export function amountMistake(text: string, spendable: number): string | undefined {
  if (text.trim() === "") return undefined;
  if (/^\s*0*[.,]?0*\s*$/.test(text)) return undefined;
  const satoshis = satoshisOf(text);
  if (satoshis === undefined)
    return /[.,]\d{9}/.test(text)
      ? "A coin has at most 8 digits after the point."
      : "This is not an amount. Write it like 1.25";
  return satoshis > spendable ? `That is more than you have: ${coins(spendable)} coins can be spent.` : undefined;
}

const HIGH_FEE_FACTOR = 10;

/** A warning for a fee rate that is far above what the next blocks need. */
export function feeWarning(feeRate: number | undefined, fastRate: number): string | undefined {
  const factor = (feeRate ?? 0) / Math.max(fastRate, 1);
  if (factor <= HIGH_FEE_FACTOR) return undefined;
  return `This fee is ${Math.round(factor).toLocaleString("en")} times what a fast payment needs. It can't be taken back.`;
}
