/** Follows what members say themselves of acknowledged writes that their disks lacked. */
import type { Access, DrillPlugin } from "./plugin.ts";

export class Admissions {
  readonly #ask: () => Promise<readonly string[]>;
  readonly #known = new Set<string>();

  constructor(plugin: Pick<DrillPlugin, "admittedLosses">, access: Access) {
    this.#ask = async () => (await plugin.admittedLosses?.(access)) ?? [];
  }

  /** The sentences that no earlier call has returned. */
  async takeNew(): Promise<string[]> {
    const added = (await this.#ask()).filter((sentence) => !this.#known.has(sentence));
    for (const sentence of added) this.#known.add(sentence);
    return added;
  }
}
