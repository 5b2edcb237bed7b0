import type { AddressRange } from "../machinery/address-plan.ts";
import { ContainerError } from "./errors.ts";

/** Allocates pod addresses. Goes through the whole range before it reuses an address. */
export class PodAddressPool {
  readonly #range: AddressRange;
  readonly #taken = new Set<string>();
  #next = 0;

  constructor(range: AddressRange) {
    this.#range = range;
  }

  /** Returns `wanted` if it is free, otherwise another address. Throws if none is left. */
  take(wanted?: string): string {
    if (wanted !== undefined && this.#range.contains(wanted) && !this.#taken.has(wanted)) return this.#mark(wanted);
    for (let tries = 0; tries < this.#range.size; tries++) {
      const address = this.#range.at(this.#next);
      this.#next = (this.#next + 1) % this.#range.size;
      if (!this.#taken.has(address)) return this.#mark(address);
    }
    throw new ContainerError(
      "CreateContainerError",
      `no pod address is free: all ${this.#range.size} are in use, delete some pods`,
    );
  }

  /** Reserves the address that a pod already had. Ignores addresses outside the range of pods. */
  reserve(address: string): void {
    if (this.#range.contains(address)) this.#taken.add(address);
  }

  release(address: string): void {
    this.#taken.delete(address);
  }

  #mark(address: string): string {
    this.#taken.add(address);
    return address;
  }
}
