/** The simulated files of one spool, which outlive a follower. */
import { LogDisk } from "@coracle/sim";
import type { SpoolFiles } from "../../../src/migration/follow/spool.ts";

const RECORD_BYTES = 100;

export class SpoolDisk {
  readonly log = new LogDisk<Uint8Array>();
  #dump: Buffer | undefined;

  open(delay: () => Promise<unknown>, maxRecords: number): SpoolFiles {
    const { log } = this;
    const dump = () => this.#dump as Buffer;
    const setDump = async (bytes?: Buffer): Promise<void> => {
      await delay();
      this.#dump = bytes;
    };
    return {
      maxBytes: maxRecords * RECORD_BYTES,
      log: {
        get firstIndex() {
          return log.firstIndex;
        },
        get lastIndex() {
          return log.lastIndex;
        },
        get sizeBytes() {
          return (log.lastIndex - log.firstIndex + 1) * RECORD_BYTES;
        },
        async append(records) {
          log.append(records);
          await delay();
          log.synced(log.lastIndex);
          return log.lastIndex;
        },
        read: async (from) => [...log.slice(from, from + 5)],
        // As if a segment had four records.
        dropBefore: async (index) => log.dropBefore(Math.max(log.firstIndex, index - (index % 4))),
        reset: (index) => delay().then(() => log.reset(index)),
      },
      hasDump: async () => this.#dump !== undefined,
      async saveDump(chunks) {
        const all: Buffer[] = [];
        for await (const chunk of chunks) all.push(chunk);
        await setDump(Buffer.concat(all));
      },
      async *readDump() {
        yield dump();
      },
      removeDump: () => setDump(),
    };
  }
}
