/**
 * The activation message, with which the sequencers make nodes validate blocks against Bitcoin (`checks/checker.ts`).
 * It tells nodes what they can't find on Bitcoin by themselves, and holds from its block on, for good.
 *
 * It travels as mints of zero coins, 20 bytes in each recipient's address. So it reaches nodes, Bitcoin and backups
 * like any block, and older programs execute it without harm. The bytes are a length (2 bytes), that much JSON, and
 * zeros.
 *
 * @format mojave: The checks against Bitcoin
 * New rollups have these checks. In existing rollups, `BITCOIN_CHECKS` enables them once no older sequencer follows the
 * leader. Credits of 0 gwei carry the message that activates the checks. Sequencers add the records `checks`,
 * `claimed/` and `forced*`. Nodes add the records `check/`.
 * @since 0.1.0: nodes of previews stop at the first `extraData` of 10 or 32 bytes. Leaders that run a preview ignore
 * forced transactions.
 * @since 0.2.0: `check/deposit/`, `check/successor/`, and `height` in `check/withdrawal/`, which older releases ignore.
 */
import { type Address, concat, EMPTY, toInteger, toWord } from "@coracle/evm";
import { recordNames } from "./names.ts";
import type { NamedValue, Records } from "./records.ts";

/** These keys are in the JSON on the chain, so they must stay. */
export interface Activation {
  /** The name and the genesis hash of the chain of Bitcoin, with a space between them. */
  readonly chain: string;
  /** The first block of Bitcoin that the bridge has read, and the bridge's script at that time, in hex. */
  readonly start: number;
  readonly script: string;
  /** The first block of Bitcoin whose deposits and forced transactions count. */
  readonly from: number;
  readonly confirmations: number;
  /** All withdrawals before this number had been paid or refunded. */
  readonly withdrawal: number;
}

const PIECE_BYTES = 20;
const MAX_BYTES = 600;
const MAX_HEIGHT = 2 ** 31;

/** The recipients of the mints that carry the activation message. */
export function activationPieces(activation: Activation): readonly Address[] {
  const json = Buffer.from(JSON.stringify(activation));
  const bytes = Buffer.alloc(Math.ceil((2 + json.length) / PIECE_BYTES) * PIECE_BYTES);
  json.copy(bytes, bytes.writeUInt16BE(json.length));
  return Array.from({ length: bytes.length / PIECE_BYTES }, (_, index) =>
    Uint8Array.from(bytes.subarray(index * PIECE_BYTES, (index + 1) * PIECE_BYTES)),
  );
}

/** Adds the next piece to the record. Nothing that follows a complete activation message changes it. */
export function appendActivationPiece(records: Records, piece: Address): NamedValue {
  const earlierPieces = records.get(recordNames.activation) ?? EMPTY;
  return [recordNames.activation, earlierPieces.length < MAX_BYTES ? concat(earlierPieces, piece) : earlierPieces];
}

/** Undefined unless the records have a complete and valid activation message. */
export function activationIn(records: Records): Activation | undefined {
  const bytes = records.get(recordNames.activation);
  const end = 2 + Number(toInteger(bytes?.subarray(0, 2) ?? EMPTY));
  if (!bytes || bytes.length < end) return undefined;
  try {
    const activation: Activation = JSON.parse(Buffer.from(bytes.subarray(2, end)).toString());
    return isValid(activation) ? activation : undefined;
  } catch {
    return undefined;
  }
}

const isWithin = (value: number, min: number, max: number): boolean =>
  Number.isInteger(value) && value >= min && value <= max;

const isValid = ({ chain, start, script, from, confirmations, withdrawal }: Activation): boolean =>
  typeof chain === "string" &&
  typeof script === "string" &&
  /^0x([0-9a-f]{2})+$/.test(script) &&
  isWithin(start, 0, from) &&
  isWithin(from, 0, MAX_HEIGHT) &&
  isWithin(confirmations, 1, 144) &&
  isWithin(withdrawal, 0, Number.MAX_SAFE_INTEGER);

/** A refund follows a mint of zero coins whose recipient is the withdrawal's number. This is that recipient. */
export const refundMarkerAddress = (withdrawal: bigint): Address => toWord(withdrawal).slice(-PIECE_BYTES);
