/** The names of signature hash types in JSON-RPC. */
import { sigHash } from "../script/signature-encoding.ts";
import { RpcError } from "./errors.ts";

const { all, none, single, anyoneCanPay } = sigHash;

const TYPES: Readonly<Record<string, number>> = {
  DEFAULT: sigHash.default,
  ALL: all,
  NONE: none,
  SINGLE: single,
  "ALL|ANYONECANPAY": all | anyoneCanPay,
  "NONE|ANYONECANPAY": none | anyoneCanPay,
  "SINGLE|ANYONECANPAY": single | anyoneCanPay,
};

/** Throws RpcError for an unknown name. */
export function sighashTypeNamed(name = "DEFAULT"): number {
  const type = Object.hasOwn(TYPES, name) ? TYPES[name] : undefined;
  if (type !== undefined) return type;
  throw new RpcError("invalidParameter", `${name.slice(0, 100)} is not a valid sighash parameter.`);
}

/** Undefined for a type without a name. */
export const sighashName = (type: number): string | undefined =>
  Object.entries(TYPES).find(([, each]) => each === type)?.[0];
