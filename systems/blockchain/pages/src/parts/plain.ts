/** Rewords the REST API's errors, which speak of satoshis and field names, for users of the web UI. */
import { ApiError, messageOf } from "../api/client.ts";
import { withUnit } from "./format.ts";

type Rule = readonly [RegExp, string | ((match: RegExpExecArray) => string)];

/** The first rule that fits is used. */
const rules: readonly Rule[] = [
  [/too many requests/, "You asked for very much in a short time."],
  [/^send a valid key/, "This key does not open the wallets here. Look it up again, and mind that it is copied whole."],
  [/needs the admin's key/, "This needs the admin's key. The one in use is for wallets only."],
  [/passphrase entered was incorrect/, "That is not the passphrase of this wallet."],
  [
    /Idempotency-Key belongs to another/,
    "What you asked for before was done after all, although no answer said so. This was not done.",
  ],
  [/first request with this Idempotency-Key/, "The node is still working on it. Try again in a moment."],
  [/^(\S+) did not confirm this.*Idempotency-Key/, "No answer came. Try again: it is not done twice."],
  [/wallet is locked/, "The wallet is locked: enter its passphrase."],
  [/^Insufficient funds: 0 satoshis/, "There is nothing in this wallet that can be spent now."],
  [
    /^Insufficient funds: (\d+) satoshis/,
    ([, have]) => `That is too much: with the fee, it exceeds the ${withUnit(Number(have))} that you can spend.`,
  ],
  [/nodes relay (\d+) satoshis or more/, ([, min]) => `That is too little. The least is ${withUnit(Number(min))}.`],
  [/amount is too small to pay the fee/, "That is too little: the fee would take all of it."],
  [
    /^The fee is (\d+) satoshis by now/,
    ([, fee]) => `The fee has changed to ${withUnit(Number(fee))}. Nothing was sent. Look at it again.`,
  ],
  [
    /fee rate .*lower than the minimum.*\((\S+) sat/i,
    ([, rate]) => `This fee is too low: the least is ${rate} sat per vbyte.`,
  ],
  [/Fee exceeds (the )?maximum/, "This fee is unreasonably high. Choose a lower one."],
  [/another network/, "This is an address of another network. Coins sent there would be lost."],
  [
    /^Invalid Bitcoin address|is not an address here/,
    "This is not an address. Perhaps a character is missing or wrong.",
  ],
  [/currently rescanning/, "The wallet is still looking through the chain. Try again in a moment."],
  [/has been mined/, "This payment is in a block already. Its fee can't change any more."],
  [/new fee rate must exceed/, "The new fee must be higher than the old one."],
  [/descendants in the wallet/, "Coins of this payment were spent again, so its fee can't change any more."],
  [/already bumped/, "This payment was replaced already by one with a higher fee."],
  [/^Wallet "(.+)" exists already/, ([, name]) => `There is a wallet "${name}" already. Choose another name.`],
  [/txid must match|params\/txid/, "This is not a transaction: its id has 64 characters, 0 to 9 and a to f."],
  [/params\/hash/, "This is not a block: give its height, or its hash of 64 characters."],
  [
    /params\/name/,
    "The pages can't use this wallet: its name has other characters than letters, digits, blanks and . _ -",
  ],
  [/params\/address|(body|params)\/\w*address must/, "This is not an address."],
  [/^(block|transaction|mempool transaction) (\S+) is not known here/, ([, kind]) => `There is no such ${kind} here.`],
  [/^wallet (.+) is not known here/, ([, name]) => `There is no wallet "${name}" here.`],
  [/^block, transaction or address (.+) is not known here/, ([, text]) => `Nothing here is called "${text}".`],
  [/^word (\d+) is not in BIP 39/, ([, n]) => `Word ${n} is not one of the words used for wallets. Is it mistyped?`],
  [/words are not a mnemonic/, "These words don't belong together: one is wrong, missing or in another place."],
];

export function plain(error: unknown): string {
  const text = messageOf(error);
  for (const [pattern, words] of rules) {
    const match = pattern.exec(text);
    if (match) return typeof words === "string" ? words : words(match);
  }
  return text;
}

/** What to do about an error, if the API says when to try again. */
export const retryOf = (error: unknown): string =>
  error instanceof ApiError && error.retryAfterSeconds ? ` Try again in ${error.retryAfterSeconds} s.` : "";
