/** Derives the scripts of an output descriptor. */
import { pubKeyHashScript, scriptHashScript, witnessScript } from "../address/scripts.ts";
import { hash160, sha256 } from "../primitives/hash.ts";
import { op } from "../script/opcodes.ts";
import { pushNumber, pushOf } from "../script/parse.ts";
import type { Expression, LeafExpression } from "./expression.ts";
import { type DerivedKey, type KeyExpression, xOnly } from "./key.ts";
import { miniscriptScript } from "./miniscript/script.ts";
import { keyPathOnlyOutput, type TaprootOutput, taprootOutput } from "./taproot-output.ts";

/** What a descriptor stands for at one index. */
export interface Expansion {
  /** The scriptPubKeys: four for `combo()`, or two if its key is uncompressed, and one for all others. */
  readonly scripts: readonly Buffer[];
  /** All public keys, with their origins. */
  readonly keys: readonly DerivedKey[];
  /** What a P2SH output among `scripts` commits to. */
  readonly redeemScript?: Buffer | undefined;
  /** What a P2WSH output commits to, which may be the redeem script. */
  readonly witnessScript?: Buffer | undefined;
  readonly taproot?: TaprootOutput | undefined;
}

type Scripts = Omit<Expansion, "keys">;

/** Returns the public key at the index being expanded, and records it in `Expansion.keys`. */
type Derive = (key: KeyExpression) => Buffer;

class PrivateKeyNeeded extends Error {}

/** Undefined if a key can't be derived without its private key. */
export function expand(expression: Expression, index: number): Expansion | undefined {
  const keys: DerivedKey[] = [];
  const derive: Derive = (key) => {
    const derived = key.derive(index);
    if (derived === undefined) throw new PrivateKeyNeeded();
    keys.push(derived);
    return derived.publicKey;
  };
  try {
    return { ...scriptsOf(expression, derive), keys };
  } catch (error) {
    if (error instanceof PrivateKeyNeeded) return undefined;
    throw error;
  }
}

function scriptsOf(expression: Expression, derive: Derive): Scripts {
  switch (expression.name) {
    case "combo":
      return comboScripts(derive(expression.key));
    case "tr": {
      const internal = xOnly(derive(expression.key));
      const { tree } = expression;
      const taproot = tree
        ? taprootOutput(internal, tree, (leaf) => leafScript(leaf, derive))
        : keyPathOnlyOutput(internal);
      return { scripts: [witnessScript(1, taproot.outputKey)], taproot };
    }
    case "sh": {
      const inner = scriptsOf(expression.inner, derive);
      const redeemScript = inner.scripts[0] as Buffer;
      return { ...inner, scripts: [scriptHashScript(hash160(redeemScript))], redeemScript };
    }
    case "wsh": {
      const inner = scriptsOf(expression.inner, derive).scripts[0] as Buffer;
      return { scripts: [witnessScript(0, sha256(inner))], witnessScript: inner };
    }
    default:
      return { scripts: [plainScript(expression, derive)] };
  }
}

type Plain = Exclude<Expression, { readonly name: "combo" | "tr" | "sh" | "wsh" }>;

function plainScript(expression: Plain, derive: Derive): Buffer {
  switch (expression.name) {
    case "pk":
      return publicKeyScript(derive(expression.key));
    case "pkh":
      return pubKeyHashScript(hash160(derive(expression.key)));
    case "wpkh":
      return witnessScript(0, hash160(derive(expression.key)));
    case "rawtr":
      return witnessScript(1, xOnly(derive(expression.key)));
    case "multi":
    case "sortedmulti": {
      const keys = expression.keys.map(derive);
      return multisigScript(expression.required, expression.name === "multi" ? keys : keys.sort(Buffer.compare));
    }
    case "miniscript":
      return miniscriptScript(expression.node, derive);
    default:
      return expression.script;
  }
}

const publicKeyScript = (key: Buffer): Buffer => Buffer.concat([pushOf(key), Buffer.of(op.OP_CHECKSIG)]);

/** `m keys... n OP_CHECKMULTISIG`. */
export const multisigScript = (required: number, keys: readonly Buffer[]): Buffer =>
  Buffer.concat([pushNumber(required), ...keys.map(pushOf), pushNumber(keys.length), Buffer.of(op.OP_CHECKMULTISIG)]);

function comboScripts(key: Buffer): Scripts {
  const hash = hash160(key);
  const scripts = [publicKeyScript(key), pubKeyHashScript(hash)];
  if (key.length !== 33) return { scripts };
  const redeemScript = witnessScript(0, hash);
  return { scripts: [...scripts, redeemScript, scriptHashScript(hash160(redeemScript))], redeemScript };
}

function leafScript(leaf: LeafExpression, derive: Derive): Buffer {
  if (leaf.name === "miniscript") return miniscriptScript(leaf.node, (key) => xOnly(derive(key)));
  if (leaf.name === "pk") return publicKeyScript(xOnly(derive(leaf.key)));
  const keys = leaf.keys.map((key) => xOnly(derive(key)));
  if (leaf.name === "sortedmulti_a") keys.sort(Buffer.compare);
  const checks = keys.map((key, at) =>
    Buffer.concat([pushOf(key), Buffer.of(at === 0 ? op.OP_CHECKSIG : op.OP_CHECKSIGADD)]),
  );
  return Buffer.concat([...checks, pushNumber(leaf.required), Buffer.of(op.OP_NUMEQUAL)]);
}
