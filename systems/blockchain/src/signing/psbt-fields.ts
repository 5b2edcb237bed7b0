/** Converts between the fields of a PSBT's maps (BIP 174, 371) and the signing data of `solver.ts`. */

import type { KeyOrigin } from "../descriptors/key.ts";
import type { TaprootOutput } from "../descriptors/taproot-output.ts";
import { ByteReader, ByteWriter } from "../primitives/bytes.ts";
import { inputField, outputField, preimageFields } from "../psbt/fields.ts";
import type { FieldMap } from "../psbt/maps.ts";
import { TAPSCRIPT_LEAF_VERSION } from "../script/taproot.ts";
import { SignatureData } from "./signature-data.ts";

type SharedFields = Pick<
  typeof inputField | typeof outputField,
  "redeemScript" | "witnessScript" | "derivation" | "tapInternalKey" | "tapDerivation"
>;

/** Reads a key origin: a 4-byte fingerprint, then the derivation path in all remaining bytes. */
export function readOrigin(reader: ByteReader): KeyOrigin {
  const fingerprint = Buffer.from(reader.bytes(4));
  const path: number[] = [];
  while (reader.left > 0) path.push(reader.u32());
  return { fingerprint, path };
}

function originBytes({ fingerprint, path }: KeyOrigin): Buffer {
  const writer = new ByteWriter().bytes(fingerprint);
  for (const step of path) writer.u32(step);
  return writer.take();
}

/** Reads what inputs and outputs have in common. */
function readShared(map: FieldMap, field: SharedFields, sigData: SignatureData): void {
  sigData.redeemScript = map.get(field.redeemScript);
  sigData.witnessScript = map.get(field.witnessScript);
  sigData.taproot.internalKey = map.get(field.tapInternalKey);
  for (const { keyData: publicKey, value } of map.all(field.derivation))
    sigData.keys.set(publicKey.toString("hex"), { ...readOrigin(new ByteReader(value)), publicKey });
  for (const { keyData: publicKey, value } of map.all(field.tapDerivation)) {
    const reader = new ByteReader(value);
    const leafHashes = reader.list(32, () => Buffer.from(reader.hash()));
    sigData.taproot.keys.set(publicKey.toString("hex"), { ...readOrigin(reader), publicKey, leafHashes });
  }
}

/** Writes the fields that inputs and outputs share. Existing ones stay, except for taproot derivation paths. */
function withShared(map: FieldMap, field: SharedFields, sigData: SignatureData): FieldMap {
  let all = map;
  const add = (type: number, value: Buffer | undefined, keyData?: Buffer): void => {
    if (value && !all.get(type, keyData)) all = all.with(type, value, keyData);
  };
  add(field.redeemScript, sigData.redeemScript);
  add(field.witnessScript, sigData.witnessScript);
  add(field.tapInternalKey, sigData.taproot.internalKey);
  for (const { publicKey, ...origin } of sigData.keys.values()) add(field.derivation, originBytes(origin), publicKey);
  for (const { publicKey, leafHashes, ...origin } of sigData.taproot.keys.values()) {
    const writer = new ByteWriter();
    writer.list(leafHashes, (hash) => writer.bytes(hash));
    all = all.with(field.tapDerivation, writer.bytes(originBytes(origin)).take(), publicKey);
  }
  return all;
}

export function readInput(map: FieldMap): SignatureData {
  const sigData = new SignatureData();
  readShared(map, inputField, sigData);
  for (const { keyData: publicKey, value: signature } of map.all(inputField.partialSignature))
    sigData.signatures.set(publicKey.toString("hex"), { publicKey, signature });
  for (const [name, type] of preimageFields)
    for (const { keyData, value } of map.all(type))
      sigData.preimages.set(`${name.replace("_preimages", "")} ${keyData.toString("hex")}`, value);
  const { taproot } = sigData;
  taproot.keySignature = map.get(inputField.tapKeySignature);
  taproot.merkleRoot = map.get(inputField.tapMerkleRoot);
  for (const { keyData, value } of map.all(inputField.tapScriptSignature))
    taproot.signatures.set(keyData.toString("hex"), value);
  for (const { keyData: controlBlock, value } of map.all(inputField.tapLeafScript)) {
    const leaf = { script: value.subarray(0, -1), leafVersion: value.at(-1) as number, controlBlock };
    taproot.leaves.set(controlBlock.toString("hex"), leaf);
  }
  return sigData;
}

export function withInputSignatureData(map: FieldMap, sigData: SignatureData): FieldMap {
  let all = withShared(map, inputField, sigData);
  for (const { publicKey, signature } of sigData.signatures.values())
    all = all.with(inputField.partialSignature, signature, publicKey);
  const { keySignature, merkleRoot, signatures, leaves } = sigData.taproot;
  if (keySignature) all = all.with(inputField.tapKeySignature, keySignature);
  if (merkleRoot) all = all.with(inputField.tapMerkleRoot, merkleRoot);
  for (const [name, signature] of signatures)
    all = all.with(inputField.tapScriptSignature, signature, Buffer.from(name, "hex"));
  for (const { script, leafVersion, controlBlock } of leaves.values())
    all = all.with(inputField.tapLeafScript, Buffer.concat([script, Buffer.of(leafVersion)]), controlBlock);
  return all;
}

export function readOutput(map: FieldMap): SignatureData {
  const sigData = new SignatureData();
  readShared(map, outputField, sigData);
  return sigData;
}

export function withOutputSignatureData(
  map: FieldMap,
  sigData: SignatureData,
  taproot: TaprootOutput | undefined,
): FieldMap {
  const all = withShared(map, outputField, sigData);
  if (!taproot || taproot.leaves.length === 0) return all;
  const writer = new ByteWriter();
  for (const { depth, script } of taproot.leaves) writer.u8(depth).u8(TAPSCRIPT_LEAF_VERSION).varBytes(script);
  return all.with(outputField.tapTree, writer.take());
}
