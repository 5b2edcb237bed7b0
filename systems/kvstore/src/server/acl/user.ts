/** An ACL user: whether it may log in, with which passwords, and what it may do. It is stored as its ACL rules. */
import { createHash, timingSafeEqual } from "node:crypto";
import { mapInSteps, type Steps } from "../../turns.ts";
import type { Args, CommandSpec } from "../command.ts";
import { CheckedCall } from "./access.ts";
import type { CommandCatalog } from "./catalog.ts";
import { wrongRule } from "./rule-errors.ts";
import { type Denial, Selector } from "./selector.ts";

const HASH = /^[0-9a-f]{64}$/;

const hashOf = (password: Uint8Array | string): string =>
  createHash("sha256")
    .update(typeof password === "string" ? Buffer.from(password, "latin1") : password)
    .digest("hex");

const areSame = (a: string, b: string): boolean => timingSafeEqual(Buffer.from(a), Buffer.from(b));

const CHECK_ORDER: readonly Denial["reason"][] = ["command", "key", "channel"];

const failsLater = (a: Denial, b: Denial): boolean =>
  a.reason === b.reason ? a.index > b.index : CHECK_ORDER.indexOf(a.reason) > CHECK_ORDER.indexOf(b.reason);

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

  /** The root selector, then one for each rule in parentheses. */
  get selectors(): readonly [Selector, ...Selector[]] {
    return this.#selectors;
  }

  /** Rules that create the same user again. */
  *words(): Steps<readonly string[]> {
    const selectorRules = yield* mapInSteps(this.#selectors.slice(1), ({ words }) => `(${words.join(" ")})`);
    const hashes = this.hashes.map((hash) => `#${hash}`);
    return this.flags.concat(hashes, this.#selectors[0].words, selectorRules);
  }

  /** Applies a rule. Throws `bad-arguments` with the reason if the rule is invalid. */
  apply(rule: string): void {
    const prefix = rule[0];
    if (prefix === undefined) return;
    if ("~%&+-".includes(prefix)) this.#selectors[0].apply(rule);
    else if ("><#!".includes(prefix)) this.#setPassword(rule);
    else if (prefix === "(" && rule.endsWith(")")) this.#addSelector(rule.slice(1, -1));
    else this.#applyWord(rule.toLowerCase());
  }

  dropRepeatedSelectors(): void {
    const [root, ...others] = this.#selectors;
    this.#selectors = [root, ...new Map(others.map((selector) => [selector.words.join(" "), selector])).values()];
  }

  /** Whether the user may log in with this password. Takes the same time for every wrong password. */
  mayLogIn(password: Uint8Array, isTrusted: boolean): boolean {
    const given = hashOf(password);
    const isKnown = [...this.#hashes].map((hash) => areSame(hash, given)).includes(true);
    return this.#isOn && ((this.#needsNoPassword && isTrusted) || isKnown);
  }

  /** Why the user may not run the command, if so. As in Redis, it comes from the selector that passed most checks. */
  denial(command: CommandSpec, args: Args): Denial | undefined {
    const call = new CheckedCall(command, args);
    let found: Denial | undefined;
    for (const selector of this.#selectors) {
      const denial = selector.denial(call);
      if (!denial) return undefined;
      if (!found || failsLater(denial, found)) found = denial;
    }
    return found;
  }

  mayListen(channel: string, isPattern: boolean): boolean {
    return this.#selectors.some((selector) => selector.mayListen(channel, isPattern));
  }

  #applyWord(word: string): void {
    if (word === "on" || word === "off") this.#isOn = word === "on";
    else if (word === "sanitize-payload" || word === "skip-sanitize-payload") this.#sanitizes = word;
    else if (word === "nopass" || word === "resetpass") {
      this.#needsNoPassword = word === "nopass";
      this.#hashes = new Set();
    } else if (word === "clearselectors") this.#selectors = [this.#selectors[0]];
    else if (word === "reset") this.#reset();
    else this.#selectors[0].apply(word);
  }

  #setPassword(rule: string): void {
    const [prefix, text] = [rule[0], rule.slice(1)];
    const isHash = prefix === "#" || prefix === "!";
    if (isHash && !HASH.test(text))
      throw wrongRule(
        "The password hash must be exactly 64 characters and contain only lowercase hexadecimal characters",
      );
    const hash = isHash ? text : hashOf(text);
    if (prefix === ">" || prefix === "#") {
      this.#hashes.add(hash);
      this.#needsNoPassword = false;
    } else if (!this.#hashes.delete(hash))
      throw wrongRule("The password you are trying to remove from the user does not exist");
  }

  #addSelector(rules: string): void {
    const selector = new Selector(this.#catalog);
    for (const rule of rules.split(/[ \t\r\n\v\f]+/).filter(Boolean)) selector.apply(rule);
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
