/** Checksums of replies. Most values are so short that comparing them whole costs less than hashing them. */
import { hash } from "node:crypto";
import { latin1 } from "../buffers.ts";
import type { Reply } from "../reply.ts";

export const MAX_UNHASHED_LENGTH = 1024;

/** Of a sequence of texts. */
export class Checksum {
  text = "=";

  update(part: string): void {
    this.text += part;
    if (this.text.length > MAX_UNHASHED_LENGTH) this.text = `#${hash("sha256", this.text)}`;
  }
}

/** Of texts in any order: a few are sorted, and of more the hashes are added up. Empty if there are none. */
export class UnorderedChecksum {
  readonly #short: string[] = [];
  #length = 0;
  #total = 0n;

  get text(): string {
    return this.#length > MAX_UNHASHED_LENGTH ? `+${this.#total.toString(16)}` : this.#short.sort().join("");
  }

  update(part: string): void {
    this.#short.push(part);
    this.#length += part.length;
    if (this.#length > MAX_UNHASHED_LENGTH)
      for (const each of this.#short.splice(0)) this.#total += BigInt(`0x${hash("sha256", each)}`);
  }
}

/** Tells items apart by their lengths. */
export function framed(reply: Reply = null): string {
  if (Array.isArray(reply)) return reply.reduce((text: string, item) => text + framed(item), `*${reply.length} `);
  const text = reply instanceof Uint8Array ? latin1(reply) : String(reply);
  return `${text.length} ${text}`;
}
