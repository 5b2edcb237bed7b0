/**
 * Finds out how to spend an output: which scripts and keys it needs, and which signatures unlock it. Notes everything
 * on the way, so that a partial solution helps the next signer. The steps are those of Bitcoin Core's `ProduceSignature`.
 */
import { isPoint } from "tiny-secp256k1";
import { type Destination, destinationOf, pubKeyHashScript } from "../address/scripts.ts";
import { decodeMiniscript, shownKey } from "../descriptors/miniscript/decode.ts";
import { hash160, ripemd160 } from "../primitives/hash.ts";
import { pushOf } from "../script/parse.ts";
import { keysOf } from "../script/script-keys.ts";
import { satisfy } from "./miniscript.ts";
import { type Parts, satisfierOf } from "./parts.ts";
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

export function solve(parts: Parts, script: Buffer): Solution {
  const to = destinationOf(script);
  if (to?.kind !== "scripthash") return solveProgram(parts, script, []);
  const redeem = scriptWith(parts, to.hash);
  if (!redeem) {
    parts.found.missing.redeemScript = to.hash;
    return { script: nothing, witness: [], isSolved: false };
  }
  parts.found.redeemScript = redeem;
  return solveProgram(parts, redeem, [redeem]);
}

/** `wrapping` is the redeem script, if there is one. It is pushed last. */
function solveProgram(parts: Parts, script: Buffer, wrapping: readonly Buffer[]): Solution {
  const to = destinationOf(script);
  const witness = to && solveWitness(parts, to, wrapping.length > 0);
  const { items, isSolved } = witness ?? solveScript(parts, script, false);
  if (!witness) return { script: pushAll([...items, ...wrapping]), witness: [], isSolved };
  return { script: pushAll(wrapping), witness: items, isSolved };
}

/** Undefined if the output needs no witness. */
function solveWitness(parts: Parts, to: Destination, isWrapped: boolean): Stack | undefined {
  const { found } = parts;
  switch (to.kind) {
    case "witness_v0_keyhash":
      found.isWitness = true;
      return solveScript(parts, pubKeyHashScript(to.program), true);
    case "witness_v0_scripthash": {
      const script = scriptWith(parts, ripemd160(to.program));
      if (!script) {
        found.missing.witnessScript = to.program;
        return unsolved;
      }
      found.isWitness = true;
      found.witnessScript = script;
      const plain = solveScript(parts, script, true);
      const { items, isSolved } = plain.isSolved || plain.items.length > 0 ? plain : solveMiniscript(parts, script);
      return { items: [...items, script], isSolved };
    }
    case "witness_v1_taproot": {
      found.isWitness = !isWrapped;
      const items = isWrapped ? undefined : solveTaproot(parts, to.program);
      return { items: items ?? [], isSolved: items !== undefined };
    }
    case "witness_unknown":
      return unsolved;
    default:
      return undefined;
  }
}

const scriptWith = ({ store, found }: Parts, hash: Buffer): Buffer | undefined =>
  store.script(hash) ??
  [found.redeemScript, found.witnessScript].find((script) => script && hash160(script).equals(hash));

/** Solves scripts with keys that they name openly or by one hash. */
function solveScript(parts: Parts, script: Buffer, isWitness: boolean): Stack {
  const to = destinationOf(script);
  if (to?.kind === "pubkeyhash") {
    const key = keyWith(parts, to.hash);
    const signature = key && signatureOf(parts, key, script, isWitness);
    return signature ? { items: [signature, key], isSolved: true } : unsolved;
  }
  const wanted = to ? undefined : keysOf(script);
  if (!wanted) return unsolved;
  // Sign with all keys, even if fewer are needed: in a PSBT, others choose among the signatures.
  const signatures = wanted.keys.flatMap((key) => signatureOf(parts, key, script, isWitness) ?? []);
  if (wanted.required === undefined) return { items: signatures, isSolved: signatures.length === 1 };
  const used = signatures.slice(0, wanted.required);
  const isSolved = used.length === wanted.required;
  // OP_CHECKMULTISIG removes one item too many from the stack. Empty items stand for missing signatures.
  return { items: [nothing, ...used, ...Array<Buffer>(wanted.required - used.length).fill(nothing)], isSolved };
}

function solveMiniscript(parts: Parts, script: Buffer): Stack {
  const node = decodeMiniscript(script, {
    isTapscript: false,
    key: (bytes) => (isPoint(bytes) ? shownKey(bytes) : undefined),
    keyWithHash(hash) {
      const key = keyWith(parts, hash);
      return key?.length === 33 ? shownKey(key) : undefined;
    },
  });
  const items =
    node &&
    satisfy(
      node,
      satisfierOf(parts, (key) => signatureOf(parts, key, script, true)),
    );
  return items ? { items, isSolved: true } : unsolved;
}

function keyWith({ store, found }: Parts, hash: Buffer): Buffer | undefined {
  const known = [...found.signatures.values(), ...found.keys.values()].map(({ publicKey }) => publicKey);
  const key = known.find((each) => hash160(each).equals(hash)) ?? store.publicKey(hash);
  if (!key) found.missing.publicKeys.push(hash);
  return key;
}

function signatureOf({ store, make, found }: Parts, key: Buffer, script: Buffer, isWitness: boolean) {
  const name = key.toString("hex");
  const known = found.signatures.get(name);
  if (known) return known.signature;
  const origin = store.origin(key);
  if (origin && !found.keys.has(name)) found.keys.set(name, { ...origin, publicKey: key });
  const signature = make.ecdsa(key, script, isWitness);
  if (signature) found.signatures.set(name, { publicKey: key, signature });
  else found.missing.signatures.push(hash160(key));
  return signature;
}

/** Empty items are pushed by OP_0. */
const pushAll = (items: readonly Buffer[]): Buffer =>
  Buffer.concat(items.map((item) => (item.length === 0 ? Buffer.of(0) : pushOf(item))));
