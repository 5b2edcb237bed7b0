/**
 * @format blockchain: The wallet file, and its backups
 * The first line contains the format's name and version, and the length and SHA-256 of the JSON that follows. A node
 * refuses a file that is incomplete, altered, of a later version or of another kind. It reports why, and leaves the
 * file unchanged.
 * @since preview 2: version 2, once any wallet in the file lacks private keys, or uses imported descriptors,
 * `avoid_reuse`, or `legacy` or `p2sh-segwit` addresses. Older releases refuse the file.
 */

import { createHash } from "node:crypto";
import { DamageError } from "@coracle/base/integrity";
import { WalletError } from "../../wallet-error.ts";
import type {
  PlainSecret,
  StoredDescriptor,
  StoredNote,
  StoredTransaction,
  WalletDocument,
  WalletRecord,
} from "./document.ts";
import { isAffordable, type SealedSecret } from "./seal.ts";

const NAME = "coracle-wallets";
/**
 * Version 2 has wallets with imported descriptors, without private keys, or with accounts beyond the first two. A file
 * without any of these is written in version 1, so that earlier programs can read it.
 */
const VERSIONS = ["1", "2"] as const;
type Version = (typeof VERSIONS)[number];
/**
 * Far more than the labels and unconfirmed transactions of wallets need.
 * @limit blockchain: the file that stores a node's wallets | changes that would enlarge the file are refused
 */
export const MAX_FILE_BYTES = 64 * 1024 * 1024;
/** Leaves room for the first line. */
const MAX_BODY_BYTES = MAX_FILE_BYTES - 1_024;

const sha256 = (text: string): string => createHash("sha256").update(text).digest("hex");

/** From version 2 on, the checksum covers the version too. */
const hashOf = (version: Version, body: string): string => sha256(version === "1" ? body : `${version}\n${body}`);

/** Throws `bad-argument` if the file would be too large to be read again. */
export function encodeWallets(document: WalletDocument): string {
  const body = `${JSON.stringify(document, null, 1)}\n`;
  if (Buffer.byteLength(body) > MAX_BODY_BYTES)
    throw new WalletError(
      "bad-argument",
      "The wallet file would be too large to be read again, so it stays as it was. Import shorter ranges of descriptors, or fewer of them.",
    );
  const version = document.wallets.every(isOfVersion1) ? "1" : "2";
  return `${NAME} ${version} ${Buffer.byteLength(body)} ${hashOf(version, body)}\n${body}`;
}

/** Throws `bad-file`. */
export function decodeWallets(text: string, file = "wallets.dat"): WalletDocument {
  const refused: Refusal = (why) => refusedFile(file, why);
  const end = text.indexOf("\n");
  const [name, version, length, sum] = text.slice(0, Math.max(0, end)).split(" ");
  const body = text.slice(end + 1);
  if (name !== NAME) throw refused("it does not begin as a wallet file does");
  if (!isVersion(version))
    throw refused(`it has version ${version?.slice(0, 8)}, and this program reads ${VERSIONS.join(" and ")}`);
  const sizeBytes = Buffer.byteLength(body);
  // Bytes that are not UTF-8 were decoded as U+FFFD, which has another size.
  if (String(sizeBytes) !== length && body.includes("\ufffd"))
    throw refused("it has bytes that are not text: it was cut short or altered");
  if (String(sizeBytes) !== length)
    throw refused(`it has ${sizeBytes} bytes where ${Number(length)} were written: it was cut short or altered`);
  if (hashOf(version, body) !== sum) throw refused("its checksum does not fit: it was altered or the disk is failing");
  return checked(parse(body, refused), version === "1" ? recordV1 : recordV2, refused);
}

const isVersion = (version: string | undefined): version is Version => VERSIONS.some((known) => known === version);

type Refusal = (why: string) => WalletError;

const refusedFile = (file: string, problem: string): WalletError =>
  new WalletError(
    "bad-file",
    `The wallet file is refused, and was left as it is: ${problem}. Put back a backup of ${file}.`,
    {
      cause: new DamageError({ file, problem }),
    },
  );

function parse(body: string, refused: Refusal): unknown {
  try {
    return JSON.parse(body);
  } catch {
    // Don't include the parser's message: it quotes the text, which may contain a secret.
    throw refused("it is not JSON");
  }
}

type Check = (value: unknown) => boolean;
type Shape<T> = { readonly [key in keyof T]-?: Check };

const text: Check = (value) => typeof value === "string";
const flag: Check = (value) => typeof value === "boolean";
const count: Check = (value) => Number.isSafeInteger(value) && (value as number) >= 0;
/** The number of addresses handed out. It is limited because each one costs a key derivation at every start. */
const index: Check = (value) => count(value) && (value as number) < 10_000_000;
/** The index of a descriptor may be any that BIP 32 allows. A high first index costs no derivations. */
const childIndex: Check = (value) => count(value) && (value as number) <= 2 ** 31;
const hex: Check = (value) => typeof value === "string" && value.length % 2 === 0 && /^[0-9a-f]*$/.test(value);
const maybe =
  (check: Check): Check =>
  (value) =>
    value === undefined || check(value);
const list =
  (check: Check): Check =>
  (value) =>
    Array.isArray(value) && value.every(check);
const oneOf =
  (...all: readonly unknown[]): Check =>
  (value) =>
    all.includes(value);
const either =
  (...all: readonly Check[]): Check =>
  (value) =>
    all.some((check) => check(value));
const isObject = (value: unknown): value is Record<string, unknown> =>
  typeof value === "object" && value !== null && !Array.isArray(value);
const pair: Check = (value) => Array.isArray(value) && value.length === 2 && value.every(index);
const texts: Check = (value) => isObject(value) && Object.values(value).every(text);

/** Checks all keys, and refuses unknown ones: they would be lost when the file is written again. */
const shape =
  <T>(keys: Shape<T>): Check =>
  (value) =>
    isObject(value) &&
    Object.keys(value).every((key) => key in keys) &&
    Object.entries(keys).every(([key, check]) => (check as Check)(value[key]));

const sealed: Check = (value) =>
  shape<SealedSecret>({
    kind: oneOf("scrypt-aes-256-gcm"),
    n: count,
    r: count,
    p: count,
    salt: hex,
    nonce: (nonce) => hex(nonce) && (nonce as string).length === 24,
    ciphertext: hex,
    tag: (tag) => hex(tag) && (tag as string).length === 32,
  })(value) && isAffordable(value as SealedSecret);

const common = {
  name: text,
  loaded: flag,
  birthday: count,
  labels: texts,
  lockedCoins: list(text),
  unconfirmed: list(shape<StoredTransaction>({ hex, received: count, abandoned: flag })),
  notes: list(shape<StoredNote>({ txid: text, comment: maybe(text), replaces: maybe(text), replacedBy: maybe(text) })),
};
const secret = either(sealed, shape<PlainSecret>({ kind: oneOf("plain"), secret: hex }));
const fingerprint: Check = (value) => hex(value) && (value as string).length === 8;
const absent: Check = (value) => value === undefined;

const recordV1 = shape<WalletRecord>({
  ...common,
  secret,
  fingerprint,
  accounts: shape({ "84": text, "86": text }),
  next: shape({ 84: pair, 86: pair }),
  descriptors: absent,
  avoidReuse: absent,
});

const isOfVersion1 = (value: WalletRecord): boolean =>
  value.descriptors === undefined &&
  value.avoidReuse === undefined &&
  value.accounts !== undefined &&
  Object.keys(value.accounts).length === 2;

const recordV2 = shape<WalletRecord>({
  ...common,
  secret: maybe(secret),
  fingerprint: maybe(fingerprint),
  accounts: maybe(shape({ "44": maybe(text), "49": maybe(text), "84": text, "86": text })),
  next: shape({ 44: maybe(pair), 49: maybe(pair), 84: maybe(pair), 86: maybe(pair) }),
  descriptors: maybe(
    list(
      shape<StoredDescriptor>({
        descriptor: text,
        start: childIndex,
        end: childIndex,
        next: childIndex,
        active: flag,
        internal: flag,
        timestamp: count,
        birthday: count,
        derived: maybe(list(text)),
      }),
    ),
  ),
  avoidReuse: maybe(flag),
});

function checked(value: unknown, wallet: Check, refused: Refusal): WalletDocument {
  if (!shape<WalletDocument>({ network: text, wallets: list(wallet) })(value))
    throw refused("a value in it is missing, unknown or out of range");
  const { wallets } = value as WalletDocument;
  if (new Set(wallets.map(({ name }) => name)).size !== wallets.length) throw refused("two wallets have one name");
  return value as WalletDocument;
}
