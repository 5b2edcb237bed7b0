/** Taproot outputs (BIP 341): an internal key, tweaked by the root of a tree of scripts. */
import { addTweak } from "../script/curve.ts";
import { TAPSCRIPT_LEAF_VERSION, tapBranchHash, tapLeafHash, tapTweakHash } from "../script/taproot.ts";
import { DescriptorError } from "./errors.ts";
import { foldTree, type LeafExpression, type TreeExpression } from "./expression.ts";

export interface TaprootLeaf {
  readonly script: Buffer;
  /** 0 for a single leaf. */
  readonly depth: number;
  readonly hash: Buffer;
  /** What proves in a witness that the output commits to the script. */
  readonly controlBlock: Buffer;
}

export interface TaprootOutput {
  /** Keys have 32 bytes. */
  readonly internalKey: Buffer;
  readonly outputKey: Buffer;
  /** Undefined if there are no scripts. */
  readonly merkleRoot: Buffer | undefined;
  /** In the order in which the descriptor has them. */
  readonly leaves: readonly TaprootLeaf[];
}

/** A leaf with its Merkle path. */
interface LeafWithPath {
  readonly script: Buffer;
  readonly hash: Buffer;
  readonly path: readonly Buffer[];
}

interface Subtree {
  readonly hash: Buffer;
  readonly leaves: readonly LeafWithPath[];
}

/** An output without scripts. */
export function keyPathOnlyOutput(internalKey: Buffer): TaprootOutput {
  return { internalKey, outputKey: tweak(internalKey).outputKey, merkleRoot: undefined, leaves: [] };
}

/** `scriptOf` is called for the leaves in their order. */
export function taprootOutput(
  internalKey: Buffer,
  tree: TreeExpression,
  scriptOf: (leaf: LeafExpression) => Buffer,
): TaprootOutput {
  const { hash: merkleRoot, leaves } = foldTree<Subtree>(tree, (leaf) => leafOf(scriptOf(leaf)), join);
  const { outputKey, parity } = tweak(internalKey, merkleRoot);
  const controlBlockPrefix = Buffer.concat([Buffer.of(TAPSCRIPT_LEAF_VERSION + parity), internalKey]);
  return {
    internalKey,
    outputKey,
    merkleRoot,
    leaves: leaves.map(({ script, hash, path }) => ({
      script,
      depth: path.length,
      hash,
      controlBlock: Buffer.concat([controlBlockPrefix, ...path]),
    })),
  };
}

function leafOf(script: Buffer): Subtree {
  const hash = tapLeafHash(TAPSCRIPT_LEAF_VERSION, script);
  return { hash, leaves: [{ script, hash, path: [] }] };
}

function join(a: Subtree, b: Subtree): Subtree {
  const withSibling = (leaves: readonly LeafWithPath[], hash: Buffer) =>
    leaves.map((leaf) => ({ ...leaf, path: [...leaf.path, hash] }));
  return {
    hash: tapBranchHash(a.hash, b.hash),
    leaves: [...withSibling(a.leaves, b.hash), ...withSibling(b.leaves, a.hash)],
  };
}

function tweak(internalKey: Buffer, root?: Buffer): { readonly outputKey: Buffer; readonly parity: number } {
  const tweaked = addTweak(Buffer.concat([Buffer.of(2), internalKey]), tapTweakHash(internalKey, root));
  if (!tweaked) throw new DescriptorError("the taproot internal key is not on the curve");
  return { outputKey: tweaked.subarray(1), parity: (tweaked[0] as number) - 2 };
}
