/** What signers are told of a child (`child.ts`): its parent and the operator's part, as RLP in hex. */
import { decodeRlp, encodeRlp, fromHex, toHex } from "@coracle/evm";
import { RawTx } from "@scure/btc-signer";
import { type BitcoinTransaction, readTransaction } from "../../bitcoin/block.ts";
import { MojaveError } from "../../errors.ts";
import { MAX_FUNDING_COINS } from "../../fees/funding.ts";
import { rlpReaders } from "../../rlp.ts";
import type { Sponsorship } from "./child.ts";

export interface ChildProposal extends Sponsorship {
  readonly parent: BitcoinTransaction;
}

const MAX_SATOSHIS = 21n * 10n ** 14n;
const LIMITS = { maxDepth: 4, maxItems: 8 + 4 * MAX_FUNDING_COINS };

export function encodeChild({ parent, sponsors, change }: ChildProposal): string {
  // The parent's witnesses are most of its size, and no part of its id.
  const stripped = RawTx.encode({ ...RawTx.decode(parent.bytes), segwitFlag: false, witnesses: undefined });
  const inputs = sponsors.map(({ outpoint, satoshis, script }) => [Buffer.from(outpoint), satoshis, script]);
  return toHex(encodeRlp([stripped, change.value, change.script, inputs]));
}

const malformed = () => new MojaveError("invalid", "This is no proposal of a child.");
const { bytesOf, listOf, integerOf } = rlpReaders(malformed);

function taprootOutput(amount: unknown, bytes: unknown) {
  const output = { value: integerOf(amount), script: bytesOf(bytes) };
  if (output.value > MAX_SATOSHIS || !/^0x5120[0-9a-f]{64}$/.test(toHex(output.script))) throw malformed();
  return output;
}

function sponsorOf(item: unknown) {
  const [name, amount, bytes] = listOf(item);
  const outpoint = Buffer.from(bytesOf(name)).toString();
  if (!/^[0-9a-f]{64}:\d{1,9}$/.test(outpoint)) throw malformed();
  const { value: satoshis, script } = taprootOutput(amount, bytes);
  return { outpoint, satoshis, script };
}

/** Undefined if the text is malformed. */
export function decodeChild(text: string): ChildProposal | undefined {
  try {
    const [parent, value, script, inputs] = listOf(decodeRlp(fromHex(text), LIMITS));
    const sponsors = listOf(inputs).map(sponsorOf);
    return { parent: readTransaction(bytesOf(parent)), change: taprootOutput(value, script), sponsors };
  } catch {
    return undefined;
  }
}
