/**
 * The Cosmos SDK's `file` keyring. Its folder contains `keyhash` (bcrypt of the password), `NAME.info` (the encrypted
 * key) and `ADDRESS.address` (the encrypted name of the `.info` file). Encrypted files use JSON Web Encryption with the
 * password.
 */
import { existsSync } from "node:fs";
import { readdir } from "node:fs/promises";
import { join } from "node:path";
import { base64, hex } from "@scure/base";
import { compare, hash } from "bcryptjs";
import { CompactEncrypt, compactDecrypt } from "jose";
import { codeOf, MezoError } from "../errors.ts";
import { createFile, readText } from "../files.ts";
import type { Home } from "../home.ts";
import type { Account } from "./account.ts";
import { decodeRecord, encodeRecord } from "./record.ts";

const ALGORITHM = "PBES2-HS256+A128KW";
/** OWASP's recommendation for PBKDF2 with SHA-256. Each file contains its own number of rounds; mezod uses 8,192. */
const PBKDF2_ITERATIONS = 600_000;
const MAX_ROUNDS = 1_300_000;
/** The Cosmos SDK's cost of `keyhash`, and bcrypt's least, for passwords that nobody can guess anyway. */
const HASH_COST = { usual: 10, least: 4 };
const MIN_PASSWORD_LENGTH = 8;

export interface KeyringOptions {
  readonly dir: string;
  readonly password: string;
  /** How expensive it is to guess the password. Use fewer rounds only for a random password of 32 bytes. */
  readonly rounds?: number;
}

export interface Keyring {
  /** Rejects with MezoError `exists` if the name or the account already exists. */
  add(name: string, account: Account): Promise<void>;
  /** Rejects with MezoError `missing` if there is no such key. */
  get(name: string): Promise<Account>;
  names(): Promise<readonly string[]>;
}

export const hasPassword = async (dir: string): Promise<boolean> => (await fileNamesIn(dir)).includes("keyhash");

/**
 * The first password that is used with a folder becomes its password. Later, any other password is rejected with
 * MezoError `config`.
 */
export async function openKeyring({ dir, password, rounds = PBKDF2_ITERATIONS }: KeyringOptions): Promise<Keyring> {
  if (password.length < MIN_PASSWORD_LENGTH)
    throw new MezoError("config", `A keyring's password must have at least ${MIN_PASSWORD_LENGTH} characters.`);
  const cost = rounds < PBKDF2_ITERATIONS ? HASH_COST.least : HASH_COST.usual;
  if (!(await hasPassword(dir))) await createFile(join(dir, "keyhash"), await hash(password, cost));
  else if (!(await compare(password, (await readText(join(dir, "keyhash"))).trim()))) {
    throw new MezoError("config", `This is not the password of the keyring ${dir}.`);
  }
  const secret = new TextEncoder().encode(password);
  const put = async (key: string, data: Uint8Array): Promise<void> => {
    const item = { Key: key, Data: base64.encode(data), Label: "", Description: "" };
    const sealed = await new CompactEncrypt(new TextEncoder().encode(JSON.stringify(item)))
      .setProtectedHeader({ alg: ALGORITHM, enc: "A256GCM", created: new Date().toISOString() })
      .setKeyManagementParameters({ p2c: rounds })
      .encrypt(secret);
    await createFile(join(dir, key), sealed);
  };
  return {
    async add(name, account) {
      const key = `${checkedName(name)}.info`;
      const address = `${hex.encode(account.address)}.address`;
      if ((await fileNamesIn(dir)).includes(address))
        throw new MezoError("exists", `The keyring ${dir} already has this account.`);
      await put(key, encodeRecord(name, account));
      await put(address, new TextEncoder().encode(key));
    },
    async get(name) {
      const path = join(dir, `${checkedName(name)}.info`);
      return decodeRecord(name, await decryptFile(path, secret));
    },
    names: async () => (await fileNamesIn(dir)).flatMap((file) => /^(.+)\.info$/.exec(file)?.[1] ?? []).sort(),
  };
}

/** Checks a key's name, which becomes part of a file name. */
function checkedName(name: string): string {
  if (/^[\w][\w.-]{0,99}$/.test(name)) return name;
  throw new MezoError(
    "usage",
    "A key's name has letters, digits, _, - and . only, at most 100, and begins with a letter, digit or _.",
  );
}

async function decryptFile(path: string, secret: Uint8Array): Promise<Uint8Array> {
  const sealed = await readText(path, "mezod keys list shows what there is");
  try {
    const options = { keyManagementAlgorithms: [ALGORITHM], maxPBES2Count: MAX_ROUNDS };
    const { plaintext } = await compactDecrypt(sealed.trim(), secret, options);
    return base64.decode((JSON.parse(new TextDecoder().decode(plaintext)) as { readonly Data: string }).Data);
  } catch {
    throw new MezoError(
      "invalid",
      `${path} can't be opened with the keyring's password. It is damaged or belongs to another keyring.`,
    );
  }
}

const fileNamesIn = async (dir: string): Promise<readonly string[]> => {
  try {
    return await readdir(dir);
  } catch (error) {
    if (codeOf(error) === "ENOENT") return [];
    throw new MezoError("invalid", `The keyring ${dir} can't be read (${codeOf(error)})`, { cause: error });
  }
};

/**
 * Returns the accounts in `keyring-file` if its password is in `keyring_password.txt`. `mezod testnet init-files`
 * creates both. Returns an empty list if one of them is missing. The validator works without them, but then others must
 * sign the payouts.
 */
export async function unlockedAccounts(home: Home): Promise<readonly Account[]> {
  const file = join(home.dir, "keyring_password.txt");
  if (!existsSync(file) || !existsSync(join(home.keyring, "keyhash"))) return [];
  const keyring = await openKeyring({ dir: home.keyring, password: (await readText(file)).trim() });
  return Promise.all((await keyring.names()).map((name) => keyring.get(name)));
}
