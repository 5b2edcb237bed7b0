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

/** True if the bytes are valid. Otherwise false, or Bitcoin Core's error message for them. */
type Check = (bytes: Buffer) => boolean | string;

interface FieldRow {
  readonly type: number;
  readonly name: string;
  readonly key: Check;
  readonly value: Check;
}

const isEmpty: Check = (bytes) => bytes.length === 0;
const isAnything: Check = () => true;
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
  const unpairedDepths: number[] = [];
  for (const depth of depths) {
    unpairedDepths.push(depth);
    // Two neighbours of the same depth have a parent, which counts in their place.
    while (unpairedDepths.length > 1 && unpairedDepths.at(-1) === unpairedDepths.at(-2))
      unpairedDepths.splice(-2, 2, (unpairedDepths.at(-1) as number) - 1);
  }
  return unpairedDepths.length === 1 && unpairedDepths[0] === 0;
}

const fieldRow = (type: number, name: string, key: Check, value: Check): FieldRow => ({ type, name, key, value });

export const globalRows: readonly FieldRow[] = [
  fieldRow(globalField.unsignedTransaction, "unsigned transaction", isEmpty, isAnything),
  fieldRow(globalField.xpub, "extended public key", ofLength(78), derivation),
  fieldRow(globalField.version, "version", isEmpty, ofLength(4)),
];

export const inputRows: readonly FieldRow[] = [
  fieldRow(inputField.nonWitnessUtxo, "non-witness UTXO", isEmpty, transaction),
  fieldRow(inputField.witnessUtxo, "witness UTXO", isEmpty, output),
  fieldRow(inputField.partialSignature, "partial signature", publicKey, ({ length }) => length > 0 && length <= 73),
  fieldRow(inputField.sighashType, "sighash type", isEmpty, ofLength(4)),
  fieldRow(inputField.redeemScript, "redeem script", isEmpty, isAnything),
  fieldRow(inputField.witnessScript, "witness script", isEmpty, isAnything),
  fieldRow(inputField.derivation, "derivation path", publicKey, derivation),
  fieldRow(inputField.finalScript, "final script", isEmpty, isAnything),
  fieldRow(inputField.finalWitness, "final witness", isEmpty, witness),
  ...preimageFields.map(([name, type, hashBytes]) => fieldRow(type, name, ofLength(hashBytes), isAnything)),
  fieldRow(inputField.tapKeySignature, "taproot key signature", isEmpty, schnorr),
  fieldRow(inputField.tapScriptSignature, "taproot script signature", ofLength(64), schnorr),
  fieldRow(
    inputField.tapLeafScript,
    "taproot leaf script",
    ({ length }) => isControlBlockSize(length),
    ({ length }) => length > 0,
  ),
  fieldRow(inputField.tapDerivation, "taproot derivation path", xOnlyKey, tapDerivation("Input")),
  fieldRow(inputField.tapInternalKey, "taproot internal key", isEmpty, xOnlyKey),
  fieldRow(inputField.tapMerkleRoot, "taproot merkle root", isEmpty, ofLength(32)),
];

export const outputRows: readonly FieldRow[] = [
  fieldRow(outputField.redeemScript, "redeem script", isEmpty, isAnything),
  fieldRow(outputField.witnessScript, "witness script", isEmpty, isAnything),
  fieldRow(outputField.derivation, "derivation path", publicKey, derivation),
  fieldRow(outputField.tapInternalKey, "taproot internal key", isEmpty, xOnlyKey),
  fieldRow(outputField.tapTree, "taproot tree", isEmpty, tapTree),
  fieldRow(outputField.tapDerivation, "taproot derivation path", xOnlyKey, tapDerivation("Output")),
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
