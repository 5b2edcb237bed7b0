/** An ACL selector's command rules, such as `+@read -keys +select|0`. Adding one costs no more if there are many. */
import type { CheckedCall } from "./access.ts";
import type { CommandCatalog, CommandSet } from "./catalog.ts";
import { CATEGORIES } from "./categories.ts";
import { SYNTAX, wrongRule } from "./rule-errors.ts";
import { isUnimplemented } from "./unimplemented.ts";

const UNKNOWN = "Unknown command or category name in ACL";

export class CommandRules {
  readonly #catalog: CommandCatalog;
  readonly #baseRule: string;
  #allowed: CommandSet;
  /** The rules after `#baseRule`, by command or category, in the order given and without overridden ones. */
  #rules: Map<string, string> | undefined;
  /** For each command, the keys of `#rules` that have the form `command|word`. */
  #subruleNames: Map<string, string[]> | undefined;
  /** The commands that are allowed with certain first arguments. */
  #withFirstWords: CommandSet = 0n;
  /** The allowed first arguments by command. An entry only counts while its command is in `#withFirstWords`. */
  #firstWords: Map<string, Set<string>> | undefined;

  constructor(catalog: CommandCatalog, allowsAll: boolean) {
    this.#catalog = catalog;
    this.#baseRule = allowsAll ? "+@all" : "-@all";
    this.#allowed = allowsAll ? catalog.all : 0n;
  }

  get words(): readonly string[] {
    return this.#rules ? [this.#baseRule, ...this.#rules.values()] : [this.#baseRule];
  }

  allow(call: CheckedCall): boolean {
    const bit = this.#catalog.bitOf(call.name);
    if (this.#allowed & bit) return true;
    return (this.#withFirstWords & bit) !== 0n && this.#firstWords?.get(call.name)?.has(call.firstWord) === true;
  }

  /** `+` or `-` and then `@category`, `name` or `name|subcommand`; or `+name|first-argument`. In lower case. */
  apply(rule: string): void {
    const isAdded = rule.startsWith("+");
    const name = rule.slice(1);
    if (name.startsWith("@")) {
      if (!CATEGORIES.includes(name.slice(1))) throw wrongRule(UNKNOWN);
      this.#set(name, isAdded);
    } else if (!isUnimplemented(name, isAdded)) this.#setCommand(name, isAdded);
    this.#record(name, rule);
  }

  #setCommand(name: string, isAdded: boolean): void {
    const bar = name.indexOf("|");
    const parent = bar < 0 ? name : name.slice(0, bar);
    const word = bar < 0 ? undefined : name.slice(bar + 1);
    const command = this.#catalog.get(parent);
    if (!command) throw wrongRule(UNKNOWN);
    if (word?.includes("|"))
      throw wrongRule(
        this.#catalog.get(name.split("|", 2).join("|"))
          ? "Allowing first-arg of a subcommand is not supported"
          : UNKNOWN,
      );
    if (word === undefined || command.subcommands) {
      if (!this.#catalog.get(name)) throw wrongRule(word === "" ? SYNTAX : UNKNOWN);
      this.#set(name, isAdded);
    } else if (!isAdded || word === "") throw wrongRule(isAdded ? SYNTAX : UNKNOWN);
    else this.#addFirstWord(parent, word);
  }

  #set(name: string, isAllowed: boolean): void {
    const set = this.#catalog.setOf(name);
    this.#allowed = isAllowed ? this.#allowed | set : this.#allowed & ~set;
    if (this.#withFirstWords) this.#withFirstWords &= ~set;
  }

  #addFirstWord(name: string, word: string): void {
    const bit = this.#catalog.bitOf(name);
    this.#firstWords ??= new Map();
    if (this.#withFirstWords & bit) this.#firstWords.get(name)?.add(word);
    else {
      this.#firstWords.set(name, new Set([word]));
      this.#withFirstWords |= bit;
    }
  }

  /** Adds a rule and drops earlier ones about the same command or category. */
  #record(name: string, rule: string): void {
    this.#rules ??= new Map();
    const isKnown = this.#rules.delete(name);
    this.#rules.set(name, rule);
    const bar = name.indexOf("|");
    if (bar < 0) {
      for (const subruleName of this.#subruleNames?.get(name) ?? []) this.#rules.delete(subruleName);
      this.#subruleNames?.delete(name);
    } else if (!isKnown) {
      const parent = name.slice(0, bar);
      this.#subruleNames ??= new Map();
      if (!this.#subruleNames.get(parent)?.push(name)) this.#subruleNames.set(parent, [name]);
    }
  }
}
