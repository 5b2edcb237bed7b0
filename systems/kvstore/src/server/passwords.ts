/** The passwords by which clients may log in. Several are valid at once while one replaces another. */
import { createHash, randomUUID, timingSafeEqual } from "node:crypto";
import { readTextSync } from "@coracle/base/text";
import { KvStoreError, messageOf, systemCode } from "../errors.ts";
import { passwordsIn } from "../password-lines.ts";

/** If there are none, clients need not log in. */
export type Passwords = () => readonly string[];

type Warn = (message: string) => void;

const POLL_MS = 1000;

/** Somebody meant to set a password, so this must not count as having none. */
const isOnlyBlanks = (text: string): boolean => text.trim() === "" && /[^\r\n]/.test(text);

const onlyBlanksIn = (source: string): string =>
  `${source} has only white space, which is no password. Set a real one.`;

function warnOfBlanks(passwords: readonly string[], source: string, warn: Warn | undefined): void {
  if (passwords.some((password) => password !== password.trim()))
    warn?.(`A password in ${source} begins or ends with white space. Clients must send that too.`);
}

/**
 * Reads passwords from a file, which may change or be created later. `fallback` is valid until the file has a
 * password. If the file disappears later, its last passwords stay valid, since a mount that hangs must not open the
 * store to everybody. For the same reason, it throws `bad-config` if an unreadable or blank file is all that it has.
 * If such a blank file appears later, no password is right until it is mended.
 */
export function passwordsFrom(file: string, fallback: readonly string[], warn?: Warn): Passwords {
  let passwords = fallback;
  let lastText = "";
  const read = (): void => {
    const text = readTextSync(file);
    if (text === lastText) return;
    lastText = text;
    const found = passwordsIn(text);
    warnOfBlanks(found, file, warn);
    if (found.length > 0) passwords = found;
    else warn?.(onlyBlanksIn(file));
    if (passwords.length === 0 && isOnlyBlanks(text)) passwords = [randomUUID()];
  };
  try {
    read();
  } catch (cause) {
    const message = `The passwords in ${file} can't be read (${messageOf(cause)}). Without them, anybody could connect.`;
    if (fallback.length === 0 && systemCode(cause) !== "ENOENT")
      throw new KvStoreError("bad-config", message, { cause });
  }
  if (fallback.length === 0 && isOnlyBlanks(lastText)) throw new KvStoreError("bad-config", onlyBlanksIn(file));
  let lastReadAt = Number.NEGATIVE_INFINITY;
  return () => {
    const now = performance.now();
    if (now - lastReadAt < POLL_MS) return passwords;
    lastReadAt = now;
    try {
      read();
    } catch {
      // The file does not exist, or cannot be read now.
    }
    return passwords;
  };
}

/** The passwords in `file`, if it is given and has any; otherwise those in `text`. Throws `bad-config`. */
export function passwordsOf(text: string | undefined, file: string | undefined, warn?: Warn): Passwords {
  const fixed = passwordsIn(text);
  warnOfBlanks(fixed, "the environment", warn);
  const passwords = file === undefined ? () => fixed : passwordsFrom(file, fixed, warn);
  if (isOnlyBlanks(text ?? "") && passwords().length === 0)
    throw new KvStoreError("bad-config", onlyBlanksIn("KVSTORE_PASSWORD or SENTINEL_PASSWORD"));
  return passwords;
}

/** While there is no password, has one that nobody knows. */
export function lockedWithout(passwords: Passwords): Passwords {
  const unknown = [randomUUID()];
  return () => (passwords().length > 0 ? passwords() : unknown);
}

const sha256 = (bytes: Uint8Array): Buffer => createHash("sha256").update(bytes).digest();

/** Compares in constant time. */
export function isOneOf(passwords: readonly string[], password: Uint8Array): boolean {
  const given = sha256(password);
  return passwords.map((one) => timingSafeEqual(given, sha256(Buffer.from(one)))).includes(true);
}
