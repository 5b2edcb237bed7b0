import { damageIn, type Pace } from "@coracle/base/integrity";
import { asLmdbDamage, dataFileIn, scrubLmdbFile } from "@coracle/base/lmdb";
import { EMPTY } from "../bytes/bytes.ts";
import { EvmError } from "../errors.ts";
import type { Bytes } from "../types.ts";
import { verifyChecksum, withChecksum } from "./checksum.ts";
import { reportDamage } from "./damage.ts";
import { CheckedTable, type RawTable, type ReadView, type Row, type TableFile, wrongChecksum } from "./table.ts";

/** The part of lmdb's root database that is used here. */
interface Environment {
  openDB(options: { name: string }): unknown;
  transactionSync(change: () => void): unknown;
  useReadTransaction(): ReadView["transaction"];
  close(): Promise<void>;
}

export interface FileOptions {
  readonly dir: string;
  /** In the order of their migration, which must never change. */
  readonly tables: readonly string[];
  readonly isReadOnly: boolean;
}

export const FORMAT_TABLE = "format";
const FORMAT_KEY = Buffer.from("checksums");
const BINARY = { encoding: "binary", keyEncoding: "binary", cache: false } as const;
/** Sorts before all keys. */
const FIRST_KEY = Buffer.of(0);
/** Limits of one transaction of a migration. */
const MAX_BATCH_ROWS = 10_000;
const MAX_BATCH_BYTES = 8 << 20;

export class CheckedFile implements TableFile {
  readonly #env: Environment;
  readonly #options: FileOptions;
  /** Undefined before a migration, and empty after it. In between: a table's number, and its first key that is left. */
  #position: Bytes | undefined = EMPTY;

  /** Closes `env` if it throws. */
  static of(env: Environment, options: FileOptions): CheckedFile {
    try {
      return new CheckedFile(env, options);
    } catch (error) {
      void env.close();
      throw asLmdbDamage(error, options.dir);
    }
  }

  private constructor(env: Environment, options: FileOptions) {
    this.#env = env;
    this.#options = options;
    const { dir, tables, isReadOnly } = options;
    this.#position = this.#open(FORMAT_TABLE) && this.table(FORMAT_TABLE).get(FORMAT_KEY);
    if (isReadOnly && this.isPartlyMigrated)
      throw new EvmError(
        "unsupported",
        `The upgrade of ${dir} is not complete. Start its node, and wait until it is ready.`,
      );
    if (this.#position || !tables.every((name) => this.isEmpty(name))) return;
    if (!isReadOnly) this.#open(FORMAT_TABLE).putSync(FORMAT_KEY, withChecksum(FORMAT_KEY, EMPTY));
    this.#position = EMPTY;
  }

  get hasChecksums(): boolean {
    return this.#position !== undefined;
  }

  /** If so, nothing can be read before `migrate` has ended. */
  get isPartlyMigrated(): boolean {
    return Boolean(this.#position?.length);
  }

  table<Key extends Bytes = Bytes>(name: string): CheckedTable<Key> {
    return new CheckedTable(this, name, this.#open<Key>(name), (key) => key);
  }

  isEmpty(table: string): boolean {
    const [first] = this.#open(table).getRange({ start: FIRST_KEY });
    return first === undefined;
  }

  damaged(problem: string, cause?: unknown): Error {
    return reportDamage({ file: dataFileIn(this.#options.dir), problem }, { cause });
  }

  classify(error: unknown): unknown {
    const damage = damageIn(error) ? undefined : damageIn(asLmdbDamage(error, this.#options.dir));
    return damage ? this.damaged(damage.problem, error) : error;
  }

  /** Runs a check that decodes rows of this file and does nothing else, so whatever it throws is damage. */
  verify<T>(problem: string, check: () => T): T {
    try {
      return check();
    } catch (error) {
      throw damageIn(error) ? error : this.damaged(problem, error);
    }
  }

  /** Checks all pages and checksums, while the file is in use. `pace` must reject once the file is closed. */
  async scrub(pace: Pace): Promise<void> {
    const checkRow = (table: string, key: Buffer, row: Buffer) =>
      table === "" || !this.hasChecksums || verifyChecksum(key, row) ? undefined : wrongChecksum(table);
    await scrubLmdbFile(this.#options.dir, this.#env, pace, { checkRow }).catch((error: unknown) => {
      const damage = damageIn(error);
      throw damage ? reportDamage(damage) : error;
    });
  }

  /** Adds the missing checksums. Verify the rows by other means first. Nothing else may use the file meanwhile. */
  async migrate(pace: Pace): Promise<void> {
    const format = this.#open(FORMAT_TABLE);
    const tables = this.#options.tables.map((name) => this.#open(name));
    for (let position = this.#position ?? positionOf(0, FIRST_KEY); position.length > 0; await pace()) {
      const [number, start] = [position[0] as number, position.subarray(1)];
      const table = tables[number] as RawTable<Bytes>;
      this.#commitBatch(() => {
        const { rows, next } = batchOf(table.getRange({ start }));
        for (const { key, value } of rows) table.putSync(key, withChecksum(key, value));
        if (next) position = positionOf(number, next);
        else position = number + 1 < tables.length ? positionOf(number + 1, FIRST_KEY) : EMPTY;
        format.putSync(FORMAT_KEY, withChecksum(FORMAT_KEY, position));
      });
      this.#position = position;
    }
  }

  #commitBatch(change: () => void): void {
    try {
      this.#env.transactionSync(change);
    } catch (error) {
      const cause = this.classify(error);
      if (damageIn(cause)) throw cause;
      const message = `The upgrade of ${this.#options.dir} has stopped: ${(cause as Error).message}. Nothing is lost. Free space on its disk for twice the chain's size, and start this version again.`;
      throw new EvmError("disk", message, { cause });
    }
  }

  /** lmdb returns undefined for a table that it may not create, which can only be `format`. */
  #open<Key = Bytes>(name: string): RawTable<Key> {
    const options = { ...BINARY, name, create: !(this.#options.isReadOnly && name === FORMAT_TABLE) };
    return this.#env.openDB(options) as RawTable<Key>;
  }
}

const positionOf = (table: number, key: Bytes): Bytes => Buffer.concat([Buffer.of(table), key]);

function batchOf(all: Iterable<Row<Bytes>>): { readonly rows: readonly Row<Bytes>[]; readonly next?: Bytes } {
  const rows: Row<Bytes>[] = [];
  let bytes = 0;
  for (const row of all) {
    if (rows.length === MAX_BATCH_ROWS || bytes >= MAX_BATCH_BYTES) return { rows, next: row.key };
    rows.push(row);
    bytes += row.value.length;
  }
  return { rows };
}
