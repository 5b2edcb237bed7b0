/**
 * An ACL selector, a set of permissions: which commands a user may run, and on which keys and channels. A user has one
 * such set and may have more. A command is allowed if any one of them allows it.
 */
import { chargeSteps } from "../../store/meter.ts";
import { hasFlag } from "../command.ts";
import { type Access, BOTH, type CheckedCall, READ, WRITE } from "./access.ts";
import type { CommandCatalog } from "./catalog.ts";
import { CommandRules } from "./command-rules.ts";
import { Patterns } from "./patterns.ts";
import { SYNTAX, wrongRule } from "./rule-errors.ts";

const redundantPattern = (kind: string): string =>
  `Adding a pattern after the * pattern (or the 'all${kind}' flag) is not valid and does not have any effect. Try 'reset${kind}' to start with an empty list of ${kind === "keys" ? "patterns" : kind}`;

export interface Denial {
  readonly reason: "command" | "key" | "channel";
  /** What was denied. */
  readonly object: string;
  /** The index of the denied key or channel among those of the command. */
  readonly index: number;
}

/** The prefix of a key pattern, indexed by `Access`. */
const KEY_PREFIXES = ["", "%R~", "%W~", "~"] as const;
const ACCESS_BY_PREFIX = new Map<string, Access>([
  ["%r", READ],
  ["%w", WRITE],
  ["%rw", BOTH],
  ["%wr", BOTH],
]);
/** Not `\s`, which also matches the byte A0, a part of letters such as "à". */
export const BLANK = /[ \t\r\n\v\f\0]/;

const WORK_STEPS_PER_CHECK = 0.5;

export class Selector {
  readonly #catalog: CommandCatalog;
  #commands: CommandRules;
  #keys: Patterns | "all" | undefined;
  #channels: Patterns | "all" | undefined;

  constructor(catalog: CommandCatalog) {
    this.#catalog = catalog;
    this.#commands = new CommandRules(catalog, false);
  }

  /** Rules that produce the same rights when they are applied to a new selector. */
  get words(): readonly string[] {
    return this.keyWords.concat(this.#channels === "all" ? [] : "resetchannels", this.channelWords, this.commandWords);
  }

  get keyWords(): readonly string[] {
    return this.#keys === "all" ? ["~*"] : wordsOf(this.#keys, (access) => KEY_PREFIXES[access]);
  }

  get channelWords(): readonly string[] {
    return this.#channels === "all" ? ["&*"] : wordsOf(this.#channels, () => "&");
  }

  get commandWords(): readonly string[] {
    return this.#commands.words;
  }

  /** Applies a rule. Throws `bad-arguments` with the reason if the rule is invalid. */
  apply(rule: string): void {
    const prefix = rule[0];
    if (rule === "~*") this.#keys = "all";
    else if (rule === "&*") this.#channels = "all";
    else if (prefix === "~" || prefix === "%") this.#addKeys(rule);
    else if (prefix === "&") this.#addChannels(rule.slice(1));
    else this.#applyWord(rule.toLowerCase());
  }

  /** Why this selector denies the call, if it does. The check counts against the work limit (store/meter.ts). */
  denial(call: CheckedCall): Denial | undefined {
    chargeSteps(WORK_STEPS_PER_CHECK);
    if (!this.#commands.allow(call)) return { reason: "command", object: call.name, index: 0 };
    return this.#keyDenial(call) ?? this.#channelDenial(call);
  }

  mayListen(channel: string, isPattern: boolean): boolean {
    chargeSteps(WORK_STEPS_PER_CHECK);
    const patterns = this.#channels;
    if (patterns === "all" || !patterns) return patterns === "all";
    return isPattern ? patterns.access.has(channel) : patterns.allow(channel, BOTH);
  }

  #keyDenial(call: CheckedCall): Denial | undefined {
    const patterns = this.#keys;
    if (patterns === "all") return undefined;
    if (hasFlag(call.command, "all-keys") || (call.readsPatterns && !((patterns?.access.get("*") ?? 0) & READ)))
      return { reason: "key", object: "*", index: 0 };
    const index = call.keys.findIndex(([key, required]) => !patterns?.allow(key, required));
    const denied = index < 0 ? undefined : call.keys[index];
    return denied && { reason: "key", object: denied[0], index };
  }

  #channelDenial(call: CheckedCall): Denial | undefined {
    const { channelArgs } = call.command;
    if (!channelArgs || this.#channels === "all") return undefined;
    const index = call.channels.findIndex((channel) => !this.mayListen(channel, channelArgs === "patterns"));
    return index < 0 ? undefined : { reason: "channel", object: call.channels[index] as string, index };
  }

  #applyWord(word: string): void {
    if (word === "allkeys") this.#keys = "all";
    else if (word === "resetkeys") this.#keys = undefined;
    else if (word === "allchannels") this.#channels = "all";
    else if (word === "resetchannels") this.#channels = undefined;
    else if (word === "allcommands" || word === "+@all") this.#commands = new CommandRules(this.#catalog, true);
    else if (word === "nocommands" || word === "-@all") this.#commands = new CommandRules(this.#catalog, false);
    else if (word[0] === "+" || word[0] === "-") this.#commands.apply(word);
    else throw wrongRule(SYNTAX);
  }

  /** `~pattern`, `%R~pattern`, `%W~pattern`, `%RW~pattern` */
  #addKeys(rule: string): void {
    if (this.#keys === "all") throw wrongRule(redundantPattern("keys"));
    const tilde = rule.indexOf("~");
    const access = tilde === 0 ? BOTH : ACCESS_BY_PREFIX.get(rule.slice(0, tilde).toLowerCase());
    if (tilde < 0 || !access || BLANK.test(rule)) throw wrongRule(SYNTAX);
    this.#keys ??= new Patterns();
    this.#keys.add(rule.slice(tilde + 1), access);
  }

  #addChannels(pattern: string): void {
    if (this.#channels === "all") throw wrongRule(redundantPattern("channels"));
    if (BLANK.test(pattern)) throw wrongRule(SYNTAX);
    this.#channels ??= new Patterns();
    this.#channels.add(pattern, BOTH);
  }
}

function wordsOf(patterns: Patterns | undefined, prefixOf: (access: Access) => string): readonly string[] {
  const words: string[] = [];
  patterns?.access.forEach((access, pattern) => {
    words.push(prefixOf(access) + pattern);
  });
  return words;
}
