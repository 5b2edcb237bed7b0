/** The passwords by which clients may log in. Several are valid at once while one replaces another. */
import { createHash, timingSafeEqual } from "node:crypto";
import { readTextSync } from "@coracle/base/text";
import { KvStoreError, messageOf, systemCode } from "../errors.ts";

/** If there are none, clients need not log in. */
export type Passwords = () => readonly string[];

/** One password per line; empty lines are ignored. */
export const passwordsIn = (text: string): readonly string[] => text.split(/\r?\n/).filter((line) => line !== "");

const POLL_MS = 1000;

/**
 * Reads passwords from a file, which may change or be created later. `fallback` is valid until the file has a
 * password. If the file disappears later, its last passwords stay valid, since a mount that hangs must not open the
 * store to everybody. For the same reason, it throws `bad-config` if an unreadable file is all that it has.
 */
export function passwordsFrom(file: string, fallback: readonly string[]): Passwords {
  let passwords = fallback;
  const read = (): void => {
    const found = passwordsIn(readTextSync(file));
    if (found.length > 0) passwords = found;
  };
  try {
    read();
  } catch (cause) {
    const message = `The passwords in ${file} can't be read (${messageOf(cause)}). Without them, anybody could connect.`;
    if (fallback.length === 0 && systemCode(cause) !== "ENOENT")
      throw new KvStoreError("bad-config", message, { cause });
  }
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

/** The passwords in `file`, if it is given and has any; otherwise those in `text`. */
export function passwordsOf(text: string | undefined, file: string | undefined): Passwords {
  const fixed = passwordsIn(text ?? "");
  return file === undefined ? () => fixed : passwordsFrom(file, fixed);
}

const sha256 = (bytes: Uint8Array): Buffer => createHash("sha256").update(bytes).digest();

/** Compares in constant time. */
export function isOneOf(passwords: readonly string[], password: Uint8Array): boolean {
  const given = sha256(password);
  return passwords.map((one) => timingSafeEqual(given, sha256(Buffer.from(one)))).includes(true);
}
