/**
 * An ACL selector, a set of permissions: which commands a user may run, and on which keys and channels. A user has one
 * such set and may have more. A command is allowed if any one of them allows it.
 */

import { latin1 } from "../../buffers.ts";
import { KvStoreError } from "../../errors.ts";
import { type Args, type CommandSpec, fullNameOf, hasFlag } from "../command.ts";
import { compileGlob, type Glob } from "../glob.ts";
import { type Access, accessedKeys, BOTH, READ, WRITE } from "./access.ts";
import { CATEGORIES, categoriesOf } from "./categories.ts";
import { isUnimplemented } from "./unimplemented.ts";

/** Every command by its full name, including subcommands. */
export type CommandCatalog = ReadonlyMap<string, CommandSpec>;

export const catalogOf = (commands: readonly CommandSpec[]): CommandCatalog =>
  new Map(
    commands.flatMap((command) => {
      const inner = Object.keys(command.subcommands ?? {}).map((word) => `${command.name}|${word.toLowerCase()}`);
      return [command.name, ...inner].map((name) => [name, command] as const);
    }),
  );

/** Worked out once, since one request may have thousands of rules. */
const CATEGORIZED = new WeakMap<CommandCatalog, (readonly [name: string, categories: readonly string[]])[]>();

/** The full names of the commands in a category. */
export function namesIn(category: string, catalog: CommandCatalog): readonly string[] {
  let categorized = CATEGORIZED.get(catalog);
  if (!categorized) {
    categorized = [...catalog].map(([name, command]) => [name, categoriesOf(command, name)]);
    CATEGORIZED.set(catalog, categorized);
  }
  return categorized.filter(([, categories]) => categories.includes(category)).map(([name]) => name);
}

/** The error for an invalid rule, in Redis' words. */
export const wrongRule = (why: string): KvStoreError => new KvStoreError("bad-arguments", why);

const SYNTAX = "Syntax error";
const UNKNOWN = "Unknown command or category name in ACL";
const redundantPattern = (what: string): string =>
  `Adding a pattern after the * pattern (or the 'all${what}' flag) is not valid and does not have any effect. Try 'reset${what}' to start with an empty list of ${what === "keys" ? "patterns" : what}`;

export interface Denial {
  readonly reason: "command" | "key" | "channel";
  /** What was denied. */
  readonly object: string;
  /** The index of the denied key or channel among the arguments. */
  readonly index: number;
}

interface Pattern {
  readonly glob: Glob;
  access: Access;
}

/** The prefix of a key pattern, indexed by `Access`. */
const MARKS = ["", "%R~", "%W~", "~"] as const;

export class Selector {
  readonly #catalog: CommandCatalog;
  /** The rules about commands in the order in which they were given, without those that later rules override. */
  #rules: string[] = ["-@all"];
  #allowed = new Set<string>();
  /** For commands that are only allowed with certain first arguments: these arguments. */
  #firstWords = new Map<string, Set<string>>();
  #allKeys = false;
  #keys = new Map<string, Pattern>();
  #allChannels = false;
  #channels = new Map<string, Glob>();

  constructor(catalog: CommandCatalog) {
    this.#catalog = catalog;
  }

  /** Rules that produce the same rights when they are applied to a new selector. */
  get words(): readonly string[] {
    return [
      ...this.keyWords,
      ...(this.#allChannels ? ["&*"] : ["resetchannels", ...this.channelWords]),
      ...this.#rules,
    ];
  }

  get keyWords(): readonly string[] {
    if (this.#allKeys) return ["~*"];
    return [...this.#keys].map(([pattern, { access }]) => `${MARKS[access]}${pattern}`);
  }

  get channelWords(): readonly string[] {
    return this.#allChannels ? ["&*"] : [...this.#channels.keys()].map((pattern) => `&${pattern}`);
  }

  get commandWords(): readonly string[] {
    return this.#rules;
  }

  /** Applies a rule. Throws `bad-arguments` with the reason if the rule is invalid. */
  apply(rule: string): void {
    const word = rule.toLowerCase();
    if (word === "allkeys" || word === "~*") this.#resetKeys(true);
    else if (word === "resetkeys") this.#resetKeys(false);
    else if (word === "allchannels" || word === "&*") this.#resetChannels(true);
    else if (word === "resetchannels") this.#resetChannels(false);
    else if (word === "allcommands" || word === "+@all") this.#resetCommands("+@all");
    else if (word === "nocommands" || word === "-@all") this.#resetCommands("-@all");
    else if (/^[~%]/.test(rule)) this.#addKeys(rule);
    else if (rule.startsWith("&")) this.#addChannels(rule.slice(1));
    else if (/^[+-]@/.test(rule)) this.#setCategory(word);
    else if (/^[+-]/.test(rule)) this.#setCommand(word);
    else throw wrongRule(SYNTAX);
  }

  denial(command: CommandSpec, args: Args): Denial | undefined {
    const name = fullNameOf(command, args);
    if (!this.#allowed.has(name) && !this.#firstWords.get(name)?.has(latin1(args[0] ?? Buffer.alloc(0)).toLowerCase()))
      return { reason: "command", object: name, index: 0 };
    return this.#keyDenial(command, args) ?? this.#channelDenial(command, args);
  }

  mayListen(channel: string, isPattern: boolean): boolean {
    if (this.#allChannels) return true;
    if (isPattern) return this.#channels.has(channel);
    return [...this.#channels.values()].some((glob) => glob.matches(channel));
  }

  #keyDenial(command: CommandSpec, args: Args): Denial | undefined {
    if (this.#allKeys) return undefined;
    const mayReadAll = ((this.#keys.get("*")?.access ?? 0) & READ) !== 0;
    if (hasFlag(command, "all-keys") || (!mayReadAll && command.readsPatterns?.(args)))
      return { reason: "key", object: "*", index: 0 };
    const denied = accessedKeys(command, args).find(([key, wanted]) => !this.#mayUse(latin1(key), wanted));
    return denied && { reason: "key", object: latin1(denied[0]), index: args.indexOf(denied[0]) };
  }

  #mayUse(key: string, wanted: Access): boolean {
    for (const { glob, access } of this.#keys.values())
      if ((access & wanted) === wanted && glob.matches(key)) return true;
    return false;
  }

  #channelDenial({ channelArgs }: CommandSpec, args: Args): Denial | undefined {
    if (!channelArgs) return undefined;
    const [count, isPattern] = [channelArgs === "first" ? 1 : args.length, channelArgs === "patterns"];
    const index = args.slice(0, count).findIndex((channel) => !this.mayListen(latin1(channel), isPattern));
    return index < 0 ? undefined : { reason: "channel", object: latin1(args[index] as Buffer), index };
  }

  #resetKeys(all: boolean): void {
    this.#allKeys = all;
    this.#keys = new Map();
  }

  #resetChannels(all: boolean): void {
    this.#allChannels = all;
    this.#channels = new Map();
  }

  #resetCommands(rule: "+@all" | "-@all"): void {
    this.#rules = [rule];
    this.#firstWords = new Map();
    this.#allowed = new Set(rule === "+@all" ? this.#catalog.keys() : []);
  }

  /** `~pattern`, `%R~pattern`, `%W~pattern`, `%RW~pattern` */
  #addKeys(rule: string): void {
    if (this.#allKeys) throw wrongRule(redundantPattern("keys"));
    const [, letters = "", pattern] = /^(?:%([rw]+))?~(.*)$/is.exec(rule) ?? [];
    const isTwice = /^(.)\1|^...+/i.test(letters);
    if (pattern === undefined || isTwice || /[\s\0]/.test(pattern)) throw wrongRule(SYNTAX);
    const access = letters === "" ? BOTH : (/r/i.test(letters) ? READ : 0) | (/w/i.test(letters) ? WRITE : 0);
    const known = this.#keys.get(pattern);
    if (known) known.access = (known.access | access) as Access;
    else this.#keys.set(pattern, { glob: compileGlob(pattern), access: access as Access });
  }

  #addChannels(pattern: string): void {
    if (this.#allChannels) throw wrongRule(redundantPattern("channels"));
    if (/[\s\0]/.test(pattern)) throw wrongRule(SYNTAX);
    this.#channels.set(pattern, compileGlob(pattern));
  }

  #setCategory(rule: string): void {
    const category = rule.slice(2);
    if (!CATEGORIES.includes(category)) throw wrongRule(UNKNOWN);
    for (const name of namesIn(category, this.#catalog)) this.#allow(name, rule.startsWith("+"));
    this.#record(rule);
  }

  /** `+name`, `-name`, `+name|subcommand`, `+name|first-argument` */
  #setCommand(rule: string): void {
    const [isAdded, name] = [rule.startsWith("+"), rule.slice(1)];
    if (isUnimplemented(name, isAdded)) {
      this.#record(rule);
      return;
    }
    const [parent = "", word, ...more] = name.split("|");
    const command = this.#catalog.get(parent);
    if (!command) throw wrongRule(UNKNOWN);
    if (more.length > 0)
      throw wrongRule(
        this.#catalog.has(`${parent}|${word}`) ? "Allowing first-arg of a subcommand is not supported" : UNKNOWN,
      );
    if (word === undefined || command.subcommands) {
      if (!this.#catalog.has(name)) throw wrongRule(word === "" ? SYNTAX : UNKNOWN);
      for (const other of this.#catalog.keys())
        if (other === name || other.startsWith(`${name}|`)) this.#allow(other, isAdded);
    } else if (!isAdded || word === "") throw wrongRule(isAdded ? SYNTAX : UNKNOWN);
    else this.#firstWords.set(parent, (this.#firstWords.get(parent) ?? new Set()).add(word));
    this.#record(rule);
  }

  #allow(name: string, isAllowed: boolean): void {
    this.#firstWords.delete(name);
    if (isAllowed) this.#allowed.add(name);
    else this.#allowed.delete(name);
  }

  /** Adds a rule and drops earlier ones about the same command or category. */
  #record(rule: string): void {
    const name = rule.slice(1);
    this.#rules = [...this.#rules.filter((old) => old.slice(1) !== name && !old.slice(1).startsWith(`${name}|`)), rule];
  }
}
