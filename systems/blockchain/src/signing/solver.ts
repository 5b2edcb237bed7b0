/**
 * Finds out how to spend an output: which scripts and keys it needs, and which signatures unlock it. Notes everything
 * on the way, so that a partial solution helps the next signer. The steps are those of Bitcoin Core's
 * `ProduceSignature`.
 */
import { isPoint } from "tiny-secp256k1";
import { type Destination, destinationOf, pubKeyHashScript } from "../address/scripts.ts";
import { decodeMiniscript, literalKey } from "../descriptors/miniscript/decode.ts";
import { hash160, ripemd160 } from "../primitives/hash.ts";
import { pushOf } from "../script/parse.ts";
import { keysOf } from "../script/script-keys.ts";
import { type SigningContext, satisfierOf } from "./context.ts";
import { satisfy } from "./miniscript.ts";
import { solveTaproot } from "./taproot.ts";

export interface Solution {
  readonly script: Buffer;
  readonly witness: readonly Buffer[];
  /** Whether everything was found. The caller must still check that it unlocks the output. */
  readonly isSolved: boolean;
}

/** Items for the stack, the last on top. */
interface Stack {
  readonly items: readonly Buffer[];
  readonly isSolved: boolean;
}

const unsolved: Stack = { items: [], isSolved: false };
const nothing = Buffer.alloc(0);

export function solve(context: SigningContext, script: Buffer): Solution {
  const to = destinationOf(script);
  if (to?.kind !== "scripthash") return solveProgram(context, script, []);
  const redeem = scriptWith(context, to.hash);
  if (!redeem) {
    context.found.missing.redeemScript = to.hash;
    return { script: nothing, witness: [], isSolved: false };
  }
  context.found.redeemScript = redeem;
  return solveProgram(context, redeem, [redeem]);
}

/** `wrapping` is the redeem script, if there is one. It is pushed last. */
function solveProgram(context: SigningContext, script: Buffer, wrapping: readonly Buffer[]): Solution {
  const to = destinationOf(script);
  const witness = to && solveWitness(context, to, wrapping.length > 0);
  const { items, isSolved } = witness ?? solveScript(context, script, false);
  if (!witness) return { script: pushAll([...items, ...wrapping]), witness: [], isSolved };
  return { script: pushAll(wrapping), witness: items, isSolved };
}

/** Undefined if the output needs no witness. */
function solveWitness(context: SigningContext, to: Destination, isWrapped: boolean): Stack | undefined {
  const { found } = context;
  switch (to.kind) {
    case "witness_v0_keyhash":
      found.isWitness = true;
      return solveScript(context, pubKeyHashScript(to.program), true);
    case "witness_v0_scripthash": {
      const script = scriptWith(context, ripemd160(to.program));
      if (!script) {
        found.missing.witnessScript = to.program;
        return unsolved;
      }
      found.isWitness = true;
      found.witnessScript = script;
      const plain = solveScript(context, script, true);
      const { items, isSolved } = plain.isSolved || plain.items.length > 0 ? plain : solveMiniscript(context, script);
      return { items: [...items, script], isSolved };
    }
    case "witness_v1_taproot": {
      found.isWitness = !isWrapped;
      const items = isWrapped ? undefined : solveTaproot(context, to.program);
      return { items: items ?? [], isSolved: items !== undefined };
    }
    case "witness_unknown":
      return unsolved;
    default:
      return undefined;
  }
}

const scriptWith = ({ store, found }: SigningContext, hash: Buffer): Buffer | undefined =>
  store.script(hash) ??
  [found.redeemScript, found.witnessScript].find((script) => script && hash160(script).equals(hash));

/** Solves scripts with keys that they name openly or by one hash. */
function solveScript(context: SigningContext, script: Buffer, isWitness: boolean): Stack {
  const to = destinationOf(script);
  if (to?.kind === "pubkeyhash") {
    const key = keyWith(context, to.hash);
    const signature = key && signatureOf(context, key, script, isWitness);
    return signature ? { items: [signature, key], isSolved: true } : unsolved;
  }
  const wanted = to ? undefined : keysOf(script);
  if (!wanted) return unsolved;
  // Sign with all keys, even if fewer are needed: in a PSBT, others choose among the signatures.
  const signatures = wanted.keys.flatMap((key) => signatureOf(context, key, script, isWitness) ?? []);
  if (wanted.required === undefined) return { items: signatures, isSolved: signatures.length === 1 };
  const used = signatures.slice(0, wanted.required);
  const isSolved = used.length === wanted.required;
  // OP_CHECKMULTISIG removes one item too many from the stack. Empty items stand for missing signatures.
  return { items: [nothing, ...used, ...Array<Buffer>(wanted.required - used.length).fill(nothing)], isSolved };
}

function solveMiniscript(context: SigningContext, script: Buffer): Stack {
  const node = decodeMiniscript(script, {
    isTapscript: false,
    key: (bytes) => (isPoint(bytes) ? literalKey(bytes) : undefined),
    keyWithHash(hash) {
      const key = keyWith(context, hash);
      return key?.length === 33 ? literalKey(key) : undefined;
    },
  });
  const items =
    node &&
    satisfy(
      node,
      satisfierOf(context, (key) => signatureOf(context, key, script, true)),
    );
  return items ? { items, isSolved: true } : unsolved;
}

function keyWith({ store, found }: SigningContext, hash: Buffer): Buffer | undefined {
  const known = [...found.signatures.values(), ...found.keys.values()].map(({ publicKey }) => publicKey);
  const key = known.find((each) => hash160(each).equals(hash)) ?? store.publicKey(hash);
  if (!key) found.missing.publicKeys.push(hash);
  return key;
}

function signatureOf({ store, creator, found }: SigningContext, key: Buffer, script: Buffer, isWitness: boolean) {
  const name = key.toString("hex");
  const known = found.signatures.get(name);
  if (known) return known.signature;
  const origin = store.origin(key);
  if (origin && !found.keys.has(name)) found.keys.set(name, { ...origin, publicKey: key });
  const signature = creator.ecdsa(key, script, isWitness);
  if (signature) found.signatures.set(name, { publicKey: key, signature });
  else found.missing.signatures.push(hash160(key));
  return signature;
}

/** Empty items are pushed by OP_0. */
const pushAll = (items: readonly Buffer[]): Buffer =>
  Buffer.concat(items.map((item) => (item.length === 0 ? Buffer.of(0) : pushOf(item))));
