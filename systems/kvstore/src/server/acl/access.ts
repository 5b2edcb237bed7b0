/** Whether a command reads or writes each of its keys, for users who may only read some keys and write others. */
import { latin1 } from "../../buffers.ts";
import { type Args, type CommandSpec, fullNameOf } from "../command.ts";
import { type KeyFlags, keyFlagsOf } from "../key-flags.ts";
import { keysOf } from "../keys-of.ts";

export const READ = 1;
export const WRITE = 2;
export const BOTH = 3;
/** Reading and writing, as bits. */
export type Access = 0 | 1 | 2 | 3;

const isChange = (flag: string): boolean => flag === "update" || flag === "insert" || flag === "delete";

/** 0 if the command only reads metadata, such as a key's size. Any permission on the key is enough then. */
const accessFor = (flags: KeyFlags): Access =>
  ((flags.includes("access") ? READ : 0) | (flags.some(isChange) ? WRITE : 0)) as Access;

/** A command with its arguments, for an ACL check. Each field is computed once for all of a user's selectors. */
export class CheckedCall {
  readonly command: CommandSpec;
  /** With the subcommand, if there is one. */
  readonly name: string;
  readonly #args: Args;
  #firstWord: string | undefined;
  #readsPatterns: boolean | undefined;
  #keys: readonly (readonly [string, Access])[] | undefined;
  #channels: readonly string[] | undefined;

  constructor(command: CommandSpec, args: Args) {
    this.command = command;
    this.name = fullNameOf(command, args);
    this.#args = args;
  }

  /** In lower case. */
  get firstWord(): string {
    this.#firstWord ??= this.#args[0]?.toString("latin1").toLowerCase() ?? "";
    return this.#firstWord;
  }

  get readsPatterns(): boolean {
    this.#readsPatterns ??= this.command.readsPatterns?.(this.#args) === true;
    return this.#readsPatterns;
  }

  /** The keys that the command names, each with what the command does with it. */
  get keys(): readonly (readonly [key: string, access: Access])[] {
    this.#keys ??= accessedKeys(this.command, this.#args);
    return this.#keys;
  }

  get channels(): readonly string[] {
    this.#channels ??= (this.command.channelArgs === "first" ? this.#args.slice(0, 1) : this.#args).map(latin1);
    return this.#channels;
  }
}

function accessedKeys(command: CommandSpec, args: Args): readonly (readonly [string, Access])[] {
  const [first, others = first] = keyFlagsOf(command, args);
  return keysOf(command, args).map((key, i) => [latin1(key), accessFor(i === 0 ? first : others)]);
}
