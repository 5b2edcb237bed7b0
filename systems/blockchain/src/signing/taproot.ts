/** Builds the witness that spends a taproot output, by key path or by script path. */

import { xOnly } from "../descriptors/key.ts";
import { decodeMiniscript, literalKey } from "../descriptors/miniscript/decode.ts";
import type { TaprootOutput } from "../descriptors/taproot-output.ts";
import { hash160 } from "../primitives/hash.ts";
import { TAPSCRIPT_LEAF_VERSION, tapLeafHash } from "../script/taproot.ts";
import { type SigningContext, satisfierOf } from "./context.ts";
import { satisfy } from "./miniscript.ts";
import type { TapLeaf, TaprootSignatureData } from "./signature-data.ts";

/** The witness, or undefined if signatures are missing. */
export function solveTaproot(context: SigningContext, outputKey: Buffer): readonly Buffer[] | undefined {
  const { store, creator, sigData } = context;
  const { taproot } = sigData;
  const known = store.taproot(outputKey);
  if (known) recordTaprootOutput(taproot, known);
  if (taproot.internalKey) recordKeyOrigin(context, taproot.internalKey);
  taproot.keySignature ??=
    (taproot.internalKey && creator.schnorr(taproot.internalKey, { root: taproot.merkleRoot ?? Buffer.alloc(0) })) ??
    creator.schnorr(outputKey, {});
  if (taproot.keySignature) return [taproot.keySignature];
  const leaves = [...taproot.leaves.values()].sort((a, b) => Buffer.compare(a.script, b.script));
  const witnesses = leaves.flatMap((leaf) => {
    const items = leaf.leafVersion === TAPSCRIPT_LEAF_VERSION ? solveLeaf(context, leaf.script) : undefined;
    return items ? [[...items, leaf.script, leaf.controlBlock]] : [];
  });
  return witnesses.sort((a, b) => sizeOf(a) - sizeOf(b))[0];
}

const sizeOf = (items: readonly Buffer[]): number => items.reduce((sum, { length }) => sum + length, items.length);

function recordTaprootOutput(taproot: TaprootSignatureData, { internalKey, merkleRoot, leaves }: TaprootOutput): void {
  taproot.internalKey ??= internalKey;
  taproot.merkleRoot ??= merkleRoot;
  for (const { script, controlBlock } of leaves) {
    const leaf: TapLeaf = { script, leafVersion: TAPSCRIPT_LEAF_VERSION, controlBlock };
    taproot.leaves.set(controlBlock.toString("hex"), leaf);
  }
}

/** Notes where a key comes from, and the leaf that contains it. */
function recordKeyOrigin({ store, sigData }: SigningContext, publicKey: Buffer, leafHash?: Buffer): void {
  const origin = store.origin(publicKey);
  if (!origin) return;
  const name = publicKey.toString("hex");
  const before = sigData.taproot.keys.get(name)?.leafHashes ?? [];
  const isNew = leafHash !== undefined && !before.some((hash) => hash.equals(leafHash));
  const leafHashes = isNew ? [...before, leafHash].sort(Buffer.compare) : before;
  sigData.taproot.keys.set(name, { ...origin, publicKey, leafHashes });
}

function solveLeaf(context: SigningContext, script: Buffer): readonly Buffer[] | undefined {
  const node = decodeMiniscript(script, {
    isTapscript: true,
    key: (bytes) => literalKey(bytes),
    keyWithHash(hash) {
      const key = tapKeyByHash(context, hash);
      return key && literalKey(key);
    },
  });
  if (!node) return undefined;
  const { sigData, creator } = context;
  const leafHash = tapLeafHash(TAPSCRIPT_LEAF_VERSION, script);
  const sign = (key: Buffer): Buffer | undefined => {
    recordKeyOrigin(context, key, leafHash);
    const name = key.toString("hex") + leafHash.toString("hex");
    const signature = sigData.taproot.signatures.get(name) ?? creator.schnorr(key, { leafHash });
    if (signature) sigData.taproot.signatures.set(name, signature);
    return signature;
  };
  return satisfy(node, satisfierOf(context, sign));
}

/** The 32 bytes of the key with this hash. */
function tapKeyByHash(context: SigningContext, hash: Buffer): Buffer | undefined {
  const known = [...context.sigData.taproot.keys.values()].find(({ publicKey }) => hash160(publicKey).equals(hash));
  const key = known?.publicKey ?? context.store.publicKey(hash);
  if (!key) context.sigData.missing.publicKeys.push(hash);
  return key?.length === 33 ? xOnly(key) : key;
}
