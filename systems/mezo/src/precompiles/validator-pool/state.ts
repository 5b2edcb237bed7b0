/**
 * The state of the ValidatorPool precompile. Its methods read it, the node reads the validators from it, and the
 * genesis sets it.
 */
import { type Address, type Hash, toHex, toWord } from "@coracle/evm";
import { type Slots, Word, WordSet } from "../storage.ts";
import { timeoutBlocksOf, type ValidatorCount } from "./liveness.ts";
import { type Candidate, ValidatorList } from "./validator-list.ts";

export const BRIDGE_PRIVILEGE = 1n;
export const privileges: ReadonlyMap<bigint, string> = new Map([[BRIDGE_PRIVILEGE, "bridge"]]);

export class ValidatorPoolState {
  readonly owner: Word;
  readonly nextOwner: Word;
  readonly maxValidators: Word;
  /** Changes with each block in which a validator joined or left. */
  readonly changes: Word;
  readonly validators: ValidatorList;
  readonly #slots: Slots;
  readonly #cleanups: Word;

  constructor(slots: Slots) {
    this.#slots = slots;
    this.owner = new Word(slots, "owner");
    this.nextOwner = new Word(slots, "next owner");
    this.maxValidators = new Word(slots, "most validators");
    this.changes = new Word(slots, "changes");
    this.validators = new ValidatorList(slots, "validators");
    this.#cleanups = new Word(slots, "cleanups");
  }

  get applications(): ValidatorList {
    return new ValidatorList(this.#slots, "applications", this.#cleanups.bytes);
  }

  /**
   * Deletes all applications in constant gas, since anybody may apply. The counter is part of their slots' keys, so
   * raising it starts an empty list.
   */
  forgetApplications(): void {
    this.#cleanups.number += 1n;
  }

  privileged(id: bigint): WordSet {
    return new WordSet(this.#slots, "privileged", toWord(id));
  }

  /**
   * Adds a validator, from the next block on. `height` is that of the last block it has made, or 0 if there is none.
   */
  join(candidate: Candidate, height = 0n): void {
    this.changes.number += 1n;
    this.validators.add(candidate);
    this.#lastBlock(candidate.operator).number = height;
  }

  /** Removes a validator, from the next block on. */
  leave(operator: Address): void {
    this.changes.number += 1n;
    for (const id of privileges.keys()) this.privileged(id).remove(operator);
    this.#lastBlock(operator).number = 0n;
    this.validators.remove(operator);
  }

  /**
   * Records who made a block. Writes this only from time to time, so that most blocks of an idle chain change nothing.
   */
  noteBlock(maker: Address, height: bigint): void {
    if (!this.validators.has(maker)) return;
    const last = this.#lastBlock(maker);
    if (last.number === 0n || (height - last.number) * 4n > timeoutBlocksOf(this.validators.size)) last.number = height;
  }

  isWorking(operator: Address, height: bigint): boolean {
    const last = this.#lastBlock(operator).number;
    return last > 0n && height - last <= timeoutBlocksOf(this.validators.size);
  }

  count(height: bigint): ValidatorCount {
    const operators = this.validators.operators();
    return { all: operators.length, working: operators.filter((operator) => this.isWorking(operator, height)).length };
  }

  /** Returns the public keys in hex. */
  keys(): readonly string[] {
    return this.validators.operators().map((operator) => hexOf(this.validators.keyOf(operator)));
  }

  #lastBlock(operator: Address): Word {
    return new Word(this.#slots, "last block", operator);
  }
}

const hexOf = (bytes: Hash): string => toHex(bytes).slice(2);
