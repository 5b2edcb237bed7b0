/**
 * What the chain knows of the bridge's contract on Ethereum, under the rule `bridge-contract`. Validators report it in
 * their votes whenever the record is out of date, and a system call stores what more than two thirds agree on.
 *
 * Invariant: unless withdrawals are paused, no validator leaves if the rest could not sign for the contract. Its signers
 * are the recorded ones, or those who had the bridge privilege since: a handover to them may be under way. So both
 * groups must keep their quorum. Nodes check more (`SignerWatch`), but see neither calls through contracts nor what
 * other nodes admit at the same moment.
 */
import { type Address, type Bytes, concat, toHex } from "@coracle/evm";
import { refuse } from "../../errors.ts";
import { type Slots, Word } from "../storage.ts";
import { withdrawalPauseIn } from "../withdrawal-pause.ts";
import { BRIDGE_PRIVILEGE, type ValidatorPoolState } from "./state.ts";

export interface ContractFacts {
  readonly address: Address;
  /** Whether it is of the first version, whose signers never change. */
  readonly isFixed: boolean;
  readonly threshold: number;
  /** For each validator, in the order of their accounts, whether it is a signer. */
  readonly signers: readonly boolean[];
}

/** The address (20 bytes), `isFixed` (1), the threshold (2), and a byte for each validator. */
export const encodeFacts = ({ address, isFixed, threshold, signers }: ContractFacts): Bytes =>
  concat(address, Uint8Array.of(Number(isFixed), threshold >> 8, threshold, ...signers.map(Number)));

export function decodeFacts(bytes: Bytes): ContractFacts {
  const [isFixed, high = 0, low = 0, ...signers] = bytes.subarray(20);
  return {
    address: bytes.slice(0, 20),
    isFixed: isFixed === 1,
    threshold: high * 256 + low,
    signers: signers.map(Boolean),
  };
}

export class ContractRecord {
  readonly #slots: Slots;
  readonly #pool: ValidatorPoolState;
  readonly #address: Word;
  readonly #isFixed: Word;
  /** 0 until the first report. */
  readonly #threshold: Word;
  /** How many validators with the bridge privilege have left since the last report. */
  readonly #departures: Word;

  /** `slots` are those of the AssetsBridge precompile. */
  constructor(slots: Slots, pool: ValidatorPoolState) {
    this.#slots = slots;
    this.#pool = pool;
    this.#address = new Word(slots, "contract");
    this.#isFixed = new Word(slots, "contract is fixed");
    this.#threshold = new Word(slots, "contract threshold");
    this.#departures = new Word(slots, "contract departures");
  }

  /** Undefined while the chain waits for a report. */
  read(): ContractFacts | undefined {
    const threshold = Number(this.#threshold.number);
    if (threshold === 0 || this.#departures.number > 0n) return undefined;
    return {
      address: this.#address.address,
      isFixed: this.#isFixed.number === 1n,
      threshold,
      signers: this.#signers(),
    };
  }

  write({ address, isFixed, threshold, signers }: ContractFacts): void {
    this.#address.bytes = address;
    this.#isFixed.number = BigInt(isFixed);
    this.#threshold.number = BigInt(threshold);
    this.#departures.number = 0n;
    for (const [index, operator] of this.#pool.validators.operators().entries())
      this.#isSigner(operator).number = BigInt(signers[index] ?? false);
  }

  /** Call this before a validator is removed. Throws MezoError `invalid` if it must stay. */
  release(operator: Address): void {
    if (this.#threshold.number === 0n) return;
    const isProposed = this.#isFixed.number === 0n && this.#pool.privileged(BRIDGE_PRIVILEGE).has(operator);
    const isNeeded = this.#needsSigner(operator) || (isProposed && this.#needsAllPrivileged());
    if (isNeeded && withdrawalPauseIn(this.#slots).number === 0n) {
      const advice = this.#isFixed.number
        ? "Its signers never change, so pause withdrawals first"
        : "Take its bridge privilege away, and wait until the contract has followed in a final block";
      refuse(`withdrawals could not be paid any more: the bridge's contract needs ${toHex(operator)}. ${advice}`);
    }
    if (isProposed) this.#departures.number += 1n;
  }

  #needsSigner(operator: Address): boolean {
    if (this.#isSigner(operator).number === 0n) return false;
    const spare = this.#signers().filter(Boolean).length - Number(this.#threshold.number);
    // If the signers are fixed and already too few, a refusal gains nothing.
    return this.#isFixed.number ? spare === 0 : spare <= 0;
  }

  #needsAllPrivileged(): boolean {
    const { size } = this.#pool.privileged(BRIDGE_PRIVILEGE);
    return (size - 1) * 3 <= (size + Number(this.#departures.number)) * 2;
  }

  #signers(): readonly boolean[] {
    return this.#pool.validators.operators().map((operator) => this.#isSigner(operator).number === 1n);
  }

  #isSigner(operator: Address): Word {
    return new Word(this.#slots, "contract signer", operator);
  }
}
