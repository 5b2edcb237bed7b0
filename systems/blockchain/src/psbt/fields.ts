/** The PSBT fields that this program knows, with the checks of their keys and values (BIP 174 and 371). */
import { isPoint, isXOnlyPoint } from "tiny-secp256k1";
import { ByteReader } from "../primitives/bytes.ts";
import { decodeTransaction } from "../primitives/transaction.ts";
import { isControlBlockSize } from "../script/taproot.ts";
import { badPsbt, type FieldMap } from "./maps.ts";

export const globalField = { unsignedTransaction: 0x00, xpub: 0x01, version: 0xfb } as const;

export const inputField = {
  nonWitnessUtxo: 0x00,
  witnessUtxo: 0x01,
  partialSignature: 0x02,
  sighashType: 0x03,
  redeemScript: 0x04,
  witnessScript: 0x05,
  derivation: 0x06,
  finalScript: 0x07,
  finalWitness: 0x08,
  tapKeySignature: 0x13,
  tapScriptSignature: 0x14,
  tapLeafScript: 0x15,
  tapDerivation: 0x16,
  tapInternalKey: 0x17,
  tapMerkleRoot: 0x18,
} as const;

/** The hash preimage fields: name, type, and the length of the hash, which is the key. */
export const preimageFields = [
  ["ripemd160_preimages", 0x0a, 20],
  ["sha256_preimages", 0x0b, 32],
  ["hash160_preimages", 0x0c, 20],
  ["hash256_preimages", 0x0d, 32],
] as const;

export const outputField = {
  redeemScript: 0x00,
  witnessScript: 0x01,
  derivation: 0x02,
  tapInternalKey: 0x05,
  tapTree: 0x06,
  tapDerivation: 0x07,
} as const;

/** Whether bytes are valid. A text says what is wrong with them, in Bitcoin Core's words. */
type Check = (bytes: Buffer) => boolean | string;

interface FieldRow {
  readonly type: number;
  readonly name: string;
  readonly key: Check;
  readonly value: Check;
}

const none: Check = (bytes) => bytes.length === 0;
const any: Check = () => true;
const ofLength =
  (...lengths: number[]): Check =>
  ({ length }) =>
    lengths.includes(length);
const publicKey: Check = (bytes) => (bytes.length === 33 || bytes.length === 65) && isPoint(bytes);
const xOnlyKey: Check = (bytes) => bytes.length === 32 && isXOnlyPoint(bytes);
/** A fingerprint, followed by any number of steps. */
const derivation: Check = ({ length }) => length >= 4 && length % 4 === 0;
/** A signature with its sighash byte, or without one if that is the default. */
const schnorr = ofLength(64, 65);

/** Whether a reader consumes exactly all the bytes. */
const readsAs =
  (read: (reader: ByteReader) => unknown): Check =>
  (bytes) => {
    try {
      const reader = new ByteReader(bytes);
      read(reader);
      reader.finish();
      return true;
    } catch {
      return false;
    }
  };

const transaction: Check = (bytes) => {
  try {
    decodeTransaction(bytes);
    return true;
  } catch {
    return false;
  }
};
const output = readsAs((reader) => {
  reader.i64();
  reader.varBytes();
});
const witness = readsAs((reader) => reader.list(1, () => reader.varBytes()));
const tapPath = readsAs((reader) => {
  reader.list(32, () => reader.hash());
  if (!derivation(reader.bytes(reader.left))) throw badPsbt("a derivation path");
});
const tapDerivation =
  (where: "Input" | "Output"): Check =>
  (bytes) =>
    tapPath(bytes) || `${where} Taproot BIP32 keypath has an invalid length`;
const leaves = readsAs((reader) => {
  const depths: number[] = [];
  while (reader.left > 0) {
    const [depth, version] = [reader.u8(), reader.u8()];
    if (depth > 128 || (version & 1) === 1) throw badPsbt("a leaf");
    reader.varBytes();
    depths.push(depth);
  }
  if (!isWholeTree(depths)) throw badPsbt("leaves that make no tree");
});

const tapTree: Check = (bytes) =>
  bytes.length === 0 ? "Output Taproot tree must not be empty" : leaves(bytes) || "Output Taproot tree is malformed";

/** Whether leaves at these depths, from left to right, make a tree without gaps. */
function isWholeTree(depths: readonly number[]): boolean {
  const open: number[] = [];
  for (const depth of depths) {
    open.push(depth);
    // Two neighbours of the same depth have a parent, which counts in their place.
    while (open.length > 1 && open.at(-1) === open.at(-2)) open.splice(-2, 2, (open.at(-1) as number) - 1);
  }
  return open.length === 1 && open[0] === 0;
}

const row = (type: number, name: string, key: Check, value: Check): FieldRow => ({ type, name, key, value });

export const globalRows: readonly FieldRow[] = [
  row(globalField.unsignedTransaction, "unsigned transaction", none, any),
  row(globalField.xpub, "extended public key", ofLength(78), derivation),
  row(globalField.version, "version", none, ofLength(4)),
];

export const inputRows: readonly FieldRow[] = [
  row(inputField.nonWitnessUtxo, "non-witness UTXO", none, transaction),
  row(inputField.witnessUtxo, "witness UTXO", none, output),
  row(inputField.partialSignature, "partial signature", publicKey, ({ length }) => length > 0 && length <= 73),
  row(inputField.sighashType, "sighash type", none, ofLength(4)),
  row(inputField.redeemScript, "redeem script", none, any),
  row(inputField.witnessScript, "witness script", none, any),
  row(inputField.derivation, "derivation path", publicKey, derivation),
  row(inputField.finalScript, "final script", none, any),
  row(inputField.finalWitness, "final witness", none, witness),
  ...preimageFields.map(([name, type, hashBytes]) => row(type, name, ofLength(hashBytes), any)),
  row(inputField.tapKeySignature, "taproot key signature", none, schnorr),
  row(inputField.tapScriptSignature, "taproot script signature", ofLength(64), schnorr),
  row(
    inputField.tapLeafScript,
    "taproot leaf script",
    ({ length }) => isControlBlockSize(length),
    ({ length }) => length > 0,
  ),
  row(inputField.tapDerivation, "taproot derivation path", xOnlyKey, tapDerivation("Input")),
  row(inputField.tapInternalKey, "taproot internal key", none, xOnlyKey),
  row(inputField.tapMerkleRoot, "taproot merkle root", none, ofLength(32)),
];

export const outputRows: readonly FieldRow[] = [
  row(outputField.redeemScript, "redeem script", none, any),
  row(outputField.witnessScript, "witness script", none, any),
  row(outputField.derivation, "derivation path", publicKey, derivation),
  row(outputField.tapInternalKey, "taproot internal key", none, xOnlyKey),
  row(outputField.tapTree, "taproot tree", none, tapTree),
  row(outputField.tapDerivation, "taproot derivation path", xOnlyKey, tapDerivation("Output")),
];

/** Throws `bad-psbt` if a known field has an invalid key or value. */
export function checkFields(map: FieldMap, rows: readonly FieldRow[], where: string): void {
  for (const { key, value } of map.fields()) {
    const known = rows.find(({ type }) => type === key[0]);
    if (!known) continue;
    if (!known.key(key.subarray(1))) throw badPsbt(`the key of a ${known.name} of ${where} is malformed`);
    const isValid = known.value(value);
    if (isValid !== true) throw badPsbt(isValid || `a ${known.name} of ${where} is malformed`);
  }
}

/** The fields that are not known, for `decodepsbt`. */
export const unknownFields = (map: FieldMap, rows: readonly FieldRow[]) =>
  map.fields().filter(({ key }) => !rows.some(({ type }) => type === key[0]));
