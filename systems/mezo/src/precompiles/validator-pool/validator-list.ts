/** A list of validators or applicants. Each has an operator's account, a consensus key, and a description. */
import { type Address, decodeRlp, encodeRlp, type Hash } from "@coracle/evm";
import { Blob, isEmpty, type Slots, Word, WordSet } from "../storage.ts";

export interface Description {
  readonly moniker: string;
  readonly identity: string;
  readonly website: string;
  readonly securityContact: string;
  readonly details: string;
}

export interface Candidate {
  readonly operator: Address;
  /** An Ed25519 key. */
  readonly publicKey: Hash;
  readonly description: Description;
}

/** Invariant: each operator and each key occurs only once. */
export class ValidatorList {
  readonly #slots: Slots;
  readonly #name: string;
  /** Lists with the same name but different keys are independent. */
  readonly #key: Hash;
  readonly #operators: WordSet;

  constructor(slots: Slots, name: string, key: Hash = new Uint8Array(32)) {
    this.#slots = slots;
    this.#name = name;
    this.#key = key;
    this.#operators = new WordSet(slots, name, key);
  }

  get size(): number {
    return this.#operators.size;
  }

  /** Returns the operators, ordered by address. */
  operators(): readonly Address[] {
    return this.#operators
      .all()
      .map((word) => word.slice(12))
      .sort(Buffer.compare);
  }

  all(): readonly Candidate[] {
    return this.operators().flatMap((operator) => this.get(operator) ?? []);
  }

  has(operator: Address): boolean {
    return this.#operators.has(operator);
  }

  keyOf(operator: Address): Hash {
    return this.#publicKey(operator).bytes;
  }

  operatorOf(publicKey: Hash): Address | undefined {
    const word = this.#operatorOf(publicKey);
    return isEmpty(word.bytes) ? undefined : word.address;
  }

  get(operator: Address): Candidate | undefined {
    if (!this.has(operator)) return undefined;
    const texts = decodeRlp(this.#description(operator).bytes) as readonly Uint8Array[];
    const [moniker = "", identity = "", website = "", securityContact = "", details = ""] = texts.map((text) =>
      Buffer.from(text).toString(),
    );
    const description = { moniker, identity, website, securityContact, details };
    return { operator, publicKey: this.keyOf(operator), description };
  }

  /** The operator and the key must not be in the list yet. */
  add({ operator, publicKey, description }: Candidate): void {
    const { moniker, identity, website, securityContact, details } = description;
    this.#operators.add(operator);
    this.#publicKey(operator).bytes = publicKey;
    this.#operatorOf(publicKey).bytes = operator;
    this.#description(operator).bytes = encodeRlp(
      [moniker, identity, website, securityContact, details].map((text) => Buffer.from(text)),
    );
  }

  remove(operator: Address): void {
    this.#operatorOf(this.keyOf(operator)).number = 0n;
    this.#publicKey(operator).number = 0n;
    this.#description(operator).bytes = new Uint8Array();
    this.#operators.remove(operator);
  }

  #publicKey(operator: Address): Word {
    return new Word(this.#slots, `${this.#name} key`, this.#key, operator);
  }

  #operatorOf(publicKey: Hash): Word {
    return new Word(this.#slots, `${this.#name} operator`, this.#key, publicKey);
  }

  #description(operator: Address): Blob {
    return new Blob(this.#slots, `${this.#name} text`, this.#key, operator);
  }
}
