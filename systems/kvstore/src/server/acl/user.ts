/**
 * An ACL user: whether it may log in, with which passwords, and what it may do. A user is stored as the rules that
 * create it.
 */
import { createHash, timingSafeEqual } from "node:crypto";
import type { Args, CommandSpec } from "../command.ts";
import { type CommandCatalog, type Denial, Selector, wrongRule } from "./selector.ts";

const HASH = /^[0-9a-f]{64}$/;

const hashOf = (password: Uint8Array | string): string =>
  createHash("sha256")
    .update(typeof password === "string" ? Buffer.from(password, "latin1") : password)
    .digest("hex");

const areSame = (a: string, b: string): boolean => timingSafeEqual(Buffer.from(a), Buffer.from(b));

const STEPS: readonly Denial["reason"][] = ["command", "key", "channel"];

const isFurther = (a: Denial, b: Denial): boolean =>
  a.reason === b.reason ? a.index > b.index : STEPS.indexOf(a.reason) > STEPS.indexOf(b.reason);

export class User {
  readonly name: string;
  readonly #catalog: CommandCatalog;
  #isOn = false;
  #needsNoPassword = false;
  #sanitizes: "sanitize-payload" | "skip-sanitize-payload" | undefined = undefined;
  #hashes = new Set<string>();
  #selectors: [Selector, ...Selector[]];

  constructor(name: string, catalog: CommandCatalog) {
    this.name = name;
    this.#catalog = catalog;
    this.#selectors = [new Selector(catalog)];
  }

  get flags(): readonly string[] {
    const flags = [this.#isOn ? "on" : "off", this.#needsNoPassword ? "nopass" : undefined, this.#sanitizes];
    return flags.filter((flag) => flag !== undefined);
  }

  get hashes(): readonly string[] {
    return [...this.#hashes];
  }

  /** The user's own rights, then those of each pair of parentheses. */
  get selectors(): readonly [Selector, ...Selector[]] {
    return this.#selectors;
  }

  /** Rules that create the same user again. */
  get words(): readonly string[] {
    const [own, ...others] = this.#selectors;
    const inner = others.map(({ words }) => `(${words.join(" ")})`);
    return [...this.flags, ...this.hashes.map((hash) => `#${hash}`), ...own.words, ...inner];
  }

  /** Applies a rule. Throws `bad-arguments` with the reason if the rule is invalid. */
  apply(rule: string): void {
    const word = rule.toLowerCase();
    if (rule === "") return;
    if (word === "on" || word === "off") this.#isOn = word === "on";
    else if (word === "sanitize-payload" || word === "skip-sanitize-payload") this.#sanitizes = word;
    else if (word === "nopass" || word === "resetpass") {
      this.#needsNoPassword = word === "nopass";
      this.#hashes = new Set();
    } else if (/^[>#<!]/.test(rule)) this.#setPassword(rule);
    else if (/^\(.*\)$/s.test(rule)) this.#addSelector(rule.slice(1, -1));
    else if (word === "clearselectors") this.#selectors = [this.#selectors[0]];
    else if (word === "reset") this.#reset();
    else this.#selectors[0].apply(rule);
  }

  /** Whether the user may log in with this password. Takes the same time for every wrong password. */
  mayLogIn(password: Uint8Array): boolean {
    const given = hashOf(password);
    const isKnown = [...this.#hashes].map((hash) => areSame(hash, given)).includes(true);
    return this.#isOn && (this.#needsNoPassword || isKnown);
  }

  /**
   * Why the user may not run the command; undefined if it may. Of several reasons, the one that came furthest is
   * returned, as in Redis.
   */
  denial(command: CommandSpec, args: Args): Denial | undefined {
    let found: Denial | undefined;
    for (const selector of this.#selectors) {
      const denial = selector.denial(command, args);
      if (!denial) return undefined;
      if (!found || isFurther(denial, found)) found = denial;
    }
    return found;
  }

  mayListen(channel: string, isPattern: boolean): boolean {
    return this.#selectors.some((selector) => selector.mayListen(channel, isPattern));
  }

  #setPassword(rule: string): void {
    const [mark, text] = [rule[0], rule.slice(1)];
    const isHash = mark === "#" || mark === "!";
    if (isHash && !HASH.test(text))
      throw wrongRule(
        "The password hash must be exactly 64 characters and contain only lowercase hexadecimal characters",
      );
    const hash = isHash ? text : hashOf(text);
    if (mark === ">" || mark === "#") {
      this.#hashes.add(hash);
      this.#needsNoPassword = false;
    } else if (!this.#hashes.delete(hash))
      throw wrongRule("The password you are trying to remove from the user does not exist");
  }

  #addSelector(rules: string): void {
    const selector = new Selector(this.#catalog);
    for (const rule of rules.split(/\s+/).filter(Boolean)) selector.apply(rule);
    this.#selectors.push(selector);
  }

  #reset(): void {
    this.#isOn = false;
    this.#needsNoPassword = false;
    this.#sanitizes = "sanitize-payload";
    this.#hashes = new Set();
    this.#selectors = [new Selector(this.#catalog)];
  }
}
