/** Converts the parsed elements of an RDB dump into the commands that create its keys. */

import { MAX_FIELD_TIME_MS } from "../store/collections/fields/edits.ts";
import { textOfId } from "../store/collections/streams/ids.ts";
import type { KeyName, RdbElement } from "./types.ts";

type Word = string | Buffer;
export type Words = readonly Word[];

/** A command ends before it has more elements or bytes than this, unless one element is larger. */
const MAX_ELEMENTS = 256;
const MAX_BYTES = 128 * 1024;

export const bytesOf = (words: Words): number => words.reduce((sum, word) => sum + word.length, 0);

/** Builds the commands that create one key. Consecutive elements are batched into one command. */
export class KeyCommands {
  readonly #key: Buffer;
  readonly #expiresAt: number | undefined;
  readonly #now: number;
  readonly #maxWordBytes: number;
  #pending: { readonly words: Word[]; elements: number; sizeBytes: number } | undefined;
  /** The hash fields in `#pending` that expire, by their expiry time. */
  readonly #expiring = new Map<number, Buffer[]>();
  #hasExpiry = false;

  /** Fields that have expired by `now` are left out. Strings longer than `maxWordBytes` are created in parts. */
  constructor({ key, expiresAt }: KeyName, now: number, maxWordBytes: number) {
    this.#key = key;
    this.#expiresAt = expiresAt;
    this.#now = now;
    this.#maxWordBytes = maxWordBytes;
  }

  /** Adds an element of the key's value. Returns the commands that are ready to send, often none. */
  add(element: RdbElement): readonly Words[] {
    switch (element.kind) {
      case "string":
        return this.#addString(element.value);
      case "item":
        return this.#append(["RPUSH"], [element.value]);
      case "member":
        return this.#append(["SADD"], [element.value]);
      case "scored":
        return this.#append(["ZADD"], [element.score, element.member]);
      case "field":
        return this.#addField(element);
      case "pending": {
        const { group, consumer, id, deliveredAt, deliveries } = element;
        return this.#append(["RESTORE-PENDING", group, consumer], [textOfId(id), `${deliveredAt}`, `${deliveries}`]);
      }
      default:
        return [...this.#flush(), ...streamCommands(this.#key, element)];
    }
  }

  end(): readonly Words[] {
    const needsExpiry = this.#expiresAt !== undefined && !this.#hasExpiry;
    return [...this.#flush(), ...(needsExpiry ? [["PEXPIREAT", this.#key, String(this.#expiresAt)]] : [])];
  }

  #addString(value: Buffer): readonly Words[] {
    const maxBytes = this.#maxWordBytes;
    const expiry = this.#expiresAt === undefined ? [] : ["PXAT", String(this.#expiresAt)];
    const commands: Words[] = [["SET", this.#key, value.subarray(0, maxBytes), ...expiry]];
    for (let at = maxBytes; at < value.length; at += maxBytes)
      commands.push(["APPEND", this.#key, value.subarray(at, at + maxBytes)]);
    this.#hasExpiry = true;
    return commands;
  }

  #addField({ field, value, expiresAt }: RdbElement & { kind: "field" }): readonly Words[] {
    if (expiresAt !== undefined && expiresAt <= this.#now) return [];
    const finishedCommands = this.#append(["HSET"], [field, value]);
    if (expiresAt === undefined) return finishedCommands;
    const time = Math.min(expiresAt, MAX_FIELD_TIME_MS);
    if (!this.#expiring.get(time)?.push(field)) this.#expiring.set(time, [field]);
    return finishedCommands;
  }

  #append([name = "", ...leadingArgs]: Words, element: Words): readonly Words[] {
    const sizeBytes = bytesOf(element);
    const isFull =
      this.#pending && (this.#pending.elements >= MAX_ELEMENTS || this.#pending.sizeBytes + sizeBytes > MAX_BYTES);
    const finishedCommands = isFull ? this.#flush() : [];
    this.#pending ??= { words: [name, this.#key, ...leadingArgs], elements: 0, sizeBytes: 0 };
    this.#pending.words.push(...element);
    this.#pending.elements++;
    this.#pending.sizeBytes += sizeBytes;
    return finishedCommands;
  }

  #flush(): readonly Words[] {
    if (!this.#pending) return [];
    const commands: Words[] = [this.#pending.words];
    for (const [time, fields] of this.#expiring)
      commands.push(["HPEXPIREAT", this.#key, String(time), "FIELDS", String(fields.length), ...fields]);
    this.#pending = undefined;
    this.#expiring.clear();
    return commands;
  }
}

function streamCommands(key: Buffer, element: RdbElement): readonly Words[] {
  switch (element.kind) {
    case "entry":
      return [["XADD", key, textOfId(element.id), ...element.fields]];
    case "stream": {
      const counters = ["ENTRIESADDED", String(element.added), "MAXDELETEDID", textOfId(element.maxDeletedId)];
      // An entry that is trimmed at once leaves an empty stream.
      const create = element.isEmpty ? [["XADD", key, "MAXLEN", "0", "0-1", "x", "x"]] : [];
      const setId = ["XSETID", key, textOfId(element.lastId)];
      if (element.lastId >= element.maxDeletedId) return [...create, [...setId, ...counters]];
      // Here and in Redis 7.0, the last id can be set below a deleted one, but not in the same command.
      return [...create, ["XSETID", key, textOfId(element.maxDeletedId), ...counters], setId];
    }
    case "group":
      return [
        [
          "XGROUP",
          "CREATE",
          key,
          element.name,
          textOfId(element.lastId),
          "ENTRIESREAD",
          `${element.entriesRead ?? -1}`,
        ],
      ];
    case "consumer":
      return [["RESTORE-CONSUMER", key, element.group, element.name, `${element.seenAt}`, `${element.activeAt}`]];
    default:
      return [];
  }
}
