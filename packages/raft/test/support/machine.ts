import type { Entry, Member, StateMachine } from "../../src/index.ts";

/** A state machine that keeps a list of all commands in memory. It is empty after a restart. */
export class ListMachine implements StateMachine {
  list: string[] = [];
  members: readonly Member[] = [];
  #applied = 0;

  applied(): number {
    return this.#applied;
  }

  apply(entries: readonly Entry[]): readonly unknown[] {
    return entries.map((entry) => {
      if (entry.index !== this.#applied + 1) throw new RangeError(`applied ${entry.index} after ${this.#applied}`);
      this.#applied = entry.index;
      if (entry.command.length === 0) return undefined;
      return this.list.push(Buffer.from(entry.command).toString());
    });
  }

  snapshot() {
    const text = Buffer.from(JSON.stringify(this.list));
    async function* chunks() {
      for (let i = 0; i < text.length; i += 20_000) yield text.subarray(i, i + 20_000);
    }
    return { index: this.#applied, chunks: chunks() };
  }

  async restore(index: number, chunks: AsyncIterable<Uint8Array>): Promise<void> {
    const parts: Uint8Array[] = [];
    for await (const chunk of chunks) parts.push(chunk);
    this.list = JSON.parse(Buffer.concat(parts).toString()) as string[];
    this.#applied = index;
  }

  digest(cursor = "0") {
    const end = Number(cursor) + 10;
    return { digest: this.list.slice(end - 10, end).join(), next: end < this.list.length ? String(end) : undefined };
  }

  membersChanged(members: readonly Member[]): void {
    this.members = members;
  }
}
