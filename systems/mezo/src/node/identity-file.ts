/** The file in which a node records the Ethereum chain and bridge contract that it saw first. */

import { isIdentity } from "../bridge/identity.ts";
import type { IdentityRecord } from "../bridge/identity-pin.ts";
import { codeOf, MezoError } from "../errors.ts";
import { jsonText, readJson, replaceFile } from "../files.ts";

export const identityFile = (path: string): IdentityRecord => ({
  async read() {
    const value = await readJson(path).catch((error: unknown) => {
      if (codeOf(error) === "missing") return undefined;
      throw error;
    });
    if (value === undefined || isIdentity(value)) return value;
    throw new MezoError("invalid", `${path} does not name an Ethereum. Copy it from another validator.`);
  },
  write: (identity) => replaceFile(path, jsonText(identity)),
});
