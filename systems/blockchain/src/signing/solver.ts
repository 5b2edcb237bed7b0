/**
 * Finds out how to spend an output: which scripts and keys it needs, and which signatures unlock it. Records what it
 * finds and what is missing in `context.sigData`, so that a partial solution helps the next signer. The steps are those
 * of Bitcoin Core's `ProduceSignature`.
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
const emptyBytes = Buffer.alloc(0);

export function solve(context: SigningContext, script: Buffer): Solution {
  const destination = destinationOf(script);
  if (destination?.kind !== "scripthash") return solveProgram(context, script, []);
  const redeem = scriptByHash(context, destination.hash);
  if (!redeem) {
    context.sigData.missing.redeemScript = destination.hash;
    return { script: emptyBytes, witness: [], isSolved: false };
  }
  context.sigData.redeemScript = redeem;
  return solveProgram(context, redeem, [redeem]);
}

/** `wrapping` is the redeem script, if there is one. It is pushed last. */
function solveProgram(context: SigningContext, script: Buffer, wrapping: readonly Buffer[]): Solution {
  const destination = destinationOf(script);
  const witness = destination && solveWitness(context, destination, wrapping.length > 0);
  const { items, isSolved } = witness ?? solveScript(context, script, false);
  if (!witness) return { script: pushAll([...items, ...wrapping]), witness: [], isSolved };
  return { script: pushAll(wrapping), witness: items, isSolved };
}

/** Undefined if the output needs no witness. */
function solveWitness(context: SigningContext, destination: Destination, isWrapped: boolean): Stack | undefined {
  const { sigData } = context;
  switch (destination.kind) {
    case "witness_v0_keyhash":
      sigData.isWitness = true;
      return solveScript(context, pubKeyHashScript(destination.program), true);
    case "witness_v0_scripthash": {
      const script = scriptByHash(context, ripemd160(destination.program));
      if (!script) {
        sigData.missing.witnessScript = destination.program;
        return unsolved;
      }
      sigData.isWitness = true;
      sigData.witnessScript = script;
      const plain = solveScript(context, script, true);
      const { items, isSolved } = plain.isSolved || plain.items.length > 0 ? plain : solveMiniscript(context, script);
      return { items: [...items, script], isSolved };
    }
    case "witness_v1_taproot": {
      sigData.isWitness = !isWrapped;
      const items = isWrapped ? undefined : solveTaproot(context, destination.program);
      return { items: items ?? [], isSolved: items !== undefined };
    }
    case "witness_unknown":
      return unsolved;
    default:
      return undefined;
  }
}

const scriptByHash = ({ store, sigData }: SigningContext, hash: Buffer): Buffer | undefined =>
  store.script(hash) ??
  [sigData.redeemScript, sigData.witnessScript].find((script) => script && hash160(script).equals(hash));

/** Solves P2PK, P2PKH and multisig scripts. */
function solveScript(context: SigningContext, script: Buffer, isWitness: boolean): Stack {
  const destination = destinationOf(script);
  if (destination?.kind === "pubkeyhash") {
    const key = publicKeyByHash(context, destination.hash);
    const signature = key && signatureOf(context, key, script, isWitness);
    return signature ? { items: [signature, key], isSolved: true } : unsolved;
  }
  const scriptKeys = destination ? undefined : keysOf(script);
  if (!scriptKeys) return unsolved;
  // Sign with all keys, even if fewer are needed: in a PSBT, others choose among the signatures.
  const signatures = scriptKeys.keys.flatMap((key) => signatureOf(context, key, script, isWitness) ?? []);
  if (scriptKeys.required === undefined) return { items: signatures, isSolved: signatures.length === 1 };
  const used = signatures.slice(0, scriptKeys.required);
  const isSolved = used.length === scriptKeys.required;
  // OP_CHECKMULTISIG removes one item too many from the stack. Empty items stand for missing signatures.
  return {
    items: [emptyBytes, ...used, ...Array<Buffer>(scriptKeys.required - used.length).fill(emptyBytes)],
    isSolved,
  };
}

function solveMiniscript(context: SigningContext, script: Buffer): Stack {
  const node = decodeMiniscript(script, {
    isTapscript: false,
    key: (bytes) => (isPoint(bytes) ? literalKey(bytes) : undefined),
    keyWithHash(hash) {
      const key = publicKeyByHash(context, hash);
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

function publicKeyByHash({ store, sigData }: SigningContext, hash: Buffer): Buffer | undefined {
  const known = [...sigData.signatures.values(), ...sigData.keys.values()].map(({ publicKey }) => publicKey);
  const key = known.find((each) => hash160(each).equals(hash)) ?? store.publicKey(hash);
  if (!key) sigData.missing.publicKeys.push(hash);
  return key;
}

function signatureOf({ store, creator, sigData }: SigningContext, key: Buffer, script: Buffer, isWitness: boolean) {
  const keyHex = key.toString("hex");
  const known = sigData.signatures.get(keyHex);
  if (known) return known.signature;
  const origin = store.origin(key);
  if (origin && !sigData.keys.has(keyHex)) sigData.keys.set(keyHex, { ...origin, publicKey: key });
  const signature = creator.ecdsa(key, script, isWitness);
  if (signature) sigData.signatures.set(keyHex, { publicKey: key, signature });
  else sigData.missing.signatures.push(hash160(key));
  return signature;
}

/** Empty items are pushed by OP_0. */
const pushAll = (items: readonly Buffer[]): Buffer =>
  Buffer.concat(items.map((item) => (item.length === 0 ? Buffer.of(0) : pushOf(item))));
