/** A token that sequencers share with provers, or with signers. It is needed if others can reach their port. */
import { createHash, timingSafeEqual } from "node:crypto";
import { readTextSync } from "@coracle/base/text";
import type { RequestGuard } from "@coracle/evm";
import { MojaveError, messageOf } from "../errors.ts";

type TokenName = "PROVER_TOKEN" | "SIGNER_TOKEN";

/**
 * The value of the variable, or the content of the file that `NAME_FILE` names. Undefined if neither is set. Throws
 * `config`.
 */
export function readSecret(name: TokenName | "PRIVATE_KEY", env = process.env): string | undefined {
  const text = env[name] || readFileOf(`${name}_FILE`, env);
  // A blank token would leave the port open, although somebody meant to close it.
  if (name !== "PRIVATE_KEY" && text?.trim() === "")
    throw new MojaveError("config", `${name} is blank. Give a token, or set neither ${name} nor ${name}_FILE.`);
  return text?.trim() || undefined;
}

function readFileOf(variable: string, env: NodeJS.ProcessEnv): string | undefined {
  const file = env[variable];
  try {
    return file ? readTextSync(file) : undefined;
  } catch (error) {
    throw new MojaveError("config", `${variable} can't be read: ${messageOf(error)}`, { cause: error });
  }
}

export const bearerHeader = (token: string | undefined): Readonly<Record<string, string>> =>
  token === undefined ? {} : { authorization: `Bearer ${token}` };

const digest = (text: string): Buffer => createHash("sha256").update(text).digest();

/** Refuses requests without the token. */
export function tokenGuard(name: TokenName, token: string): RequestGuard {
  const expected = digest(`Bearer ${token}`);
  const owners = name === "PROVER_TOKEN" ? "provers" : "signers";
  return ({ headers }) =>
    timingSafeEqual(digest(headers.authorization ?? ""), expected)
      ? undefined
      : { status: 401, message: `the token is missing or wrong: set ${name} to that of the ${owners}` };
}
