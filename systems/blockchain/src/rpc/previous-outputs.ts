/** Reads `prevtxs`: outputs that a transaction spends, with the scripts that unlock them. */
import { destinationOf, scriptHashScript, witnessScript } from "../address/scripts.ts";
import type { KeyStore } from "../descriptors/key-store.ts";
import { hash160, sha256 } from "../primitives/hash.ts";
import { outPointKey } from "../primitives/transaction.ts";
import type { SpentOutput } from "../signing/transaction.ts";
import { RpcError, throwInvalidParameter } from "./errors.ts";
import { optional, param } from "./method.ts";
import { satoshis } from "./values.ts";
import { shortScriptText } from "./views/script.ts";

type JsonObject = Readonly<Record<string, unknown>>;

/**
 * Returns the outputs by `outPointKey`, and puts their scripts into the store. `findKnown` finds outputs in chain and
 * mempool, which must have the same script. With `needsScripts`, the caller must name the scripts behind a hash, since
 * nobody else knows them.
 */
export function readPreviousOutputs(
  given: readonly JsonObject[],
  store: KeyStore,
  findKnown: (key: string) => SpentOutput | undefined,
  needsScripts: boolean,
): ReadonlyMap<string, SpentOutput> {
  return new Map(
    given.map((prevout) => {
      for (const name of ["txid", "vout", "scriptPubKey"])
        if (prevout[name] === undefined) throw new RpcError("type", `Missing ${name}`);
      const [hash, index] = [param.hash("").read(prevout.txid, "txid"), param.integer("").read(prevout.vout, "vout")];
      if (index < 0) throw new RpcError("deserialization", "vout cannot be negative");
      const script = param.hex("", "invalidParameter").read(prevout.scriptPubKey, "scriptPubKey");
      const key = outPointKey({ hash, index });
      const knownOutput = findKnown(key);
      if (knownOutput && !knownOutput.script.equals(script))
        throw new RpcError(
          "deserialization",
          `Previous output scriptPubKey mismatch:\n${shortScriptText(knownOutput.script)}\nvs:\n${shortScriptText(script)}`,
        );
      addScripts(prevout, script, store, needsScripts);
      const value =
        prevout.amount === undefined ? undefined : satoshis(param.amount("").read(prevout.amount, "amount"));
      return [key, { script, value }] as const;
    }),
  );
}

function addScripts(prevout: JsonObject, output: Buffer, store: KeyStore, isNeeded: boolean): void {
  const kind = destinationOf(output)?.kind;
  if (kind !== "scripthash" && kind !== "witness_v0_scripthash") return;
  const scriptNamed = (name: string): Buffer | undefined =>
    optional(param.hex("", "invalidParameter")).read(prevout[name], name);
  const [redeem, witness] = [scriptNamed("redeemScript"), scriptNamed("witnessScript")];
  const script = witness ?? redeem;
  if (!script && !isNeeded) return;
  if (!script) throwInvalidParameter("Missing redeemScript/witnessScript");
  const program = witnessScript(0, sha256(script));
  // If both are given, the redeem script must be the witness script itself or its P2WSH program.
  if (witness && redeem && !redeem.equals(witness) && !redeem.equals(program))
    throwInvalidParameter("redeemScript does not correspond to witnessScript");
  const matchingScripts =
    kind === "scripthash" ? [script, program].map((each) => scriptHashScript(hash160(each))) : [program];
  if (!matchingScripts.some((each) => each.equals(output)))
    throwInvalidParameter("redeemScript/witnessScript does not match scriptPubKey");
  for (const each of [script, program]) store.addScript(each);
}
