/**
 * Dumps of Redis as the source of a restore. A dump has its keys in no order, and each would change another page of the
 * members' files. So they are sorted while the dumps are checked. Without room for that, they are sent as they come.
 */
import { tmpdir } from "node:os";
import { dirname } from "node:path";
import { setImmediate as nextTurn } from "node:timers/promises";
import { elementsInFile } from "../rdb/files.ts";
import type { OnBytes } from "../read-counting.ts";
import type { Row } from "../store/keyspace.ts";
import { type Conversion, isLibrary, RecordBatcher, RecordWriter } from "./dump-records.ts";
import { checkDumps } from "./from-redis.ts";
import type { RestoreSource } from "./restore-source.ts";
import { ExternalSort, MAX_SORTED_BYTES } from "./sort/external-sort.ts";
import { ScratchFile } from "./sort/scratch-file.ts";

export interface DumpOptions extends Omit<Conversion, "mayRepeatKeys"> {
  /** Of all files. */
  readonly sizeBytes: number;
  readonly skipsUnsupported?: boolean | undefined;
  readonly onBytes: OnBytes;
}

const TURN_BYTES = 256 * 1024;

/** Rejects like `checkDumps`. The source owns `sort`. */
export async function openDumps(
  files: readonly string[],
  options: DumpOptions,
  sort = new ExternalSort(() => ScratchFile.open([dirname(files[0] as string), tmpdir()], options.sizeBytes)),
): Promise<RestoreSource> {
  const { limits, timeMs, skipsUnsupported, onBytes } = options;
  const dir = dirname(files[0] as string);
  const conversion = { limits, timeMs, mayRepeatKeys: files.length > 1 };
  const writer = new RecordWriter(conversion, (record, isSortable) => sort.add(record, isSortable));
  const { keys, skipped, unchecked } = await checkDumps(files, {
    ...{ ...limits, now: timeMs, skipsUnsupported, onBytes },
    onElements(elements) {
      for (const element of elements) writer.add(element);
    },
  }).catch((error: unknown) => {
    sort[Symbol.dispose]();
    throw error;
  });
  writer.end();
  const isSorted = !sort.hasFailed;
  return {
    facts: { file: files.join(", "), keys, skipped, unchecked },
    notes: isSorted ? [] : [`Neither ${dir} nor ${tmpdir()} has room to sort the keys, which makes a restore faster.`],
    ...{ dir, timeMs, isSorted },
    sizeBytes: isSorted ? sort.sizeBytes : options.sizeBytes,
    async *content(owns, onRead) {
      const batcher = new RecordBatcher(
        ({ stored }) => conversion.mayRepeatKeys && (!isSorted || stored.length > MAX_SORTED_BYTES),
      );
      for await (const records of isSorted ? inTurns(sort.rows(), onRead) : convert(files, conversion, onRead)) {
        for (const record of records) if (!owns || isLibrary(record) || owns(record.key)) batcher.add(record);
        yield* batcher.ready.splice(0);
      }
      batcher.close();
      yield* batcher.ready;
    },
    [Symbol.dispose]: () => sort[Symbol.dispose](),
  };
}

/** Lets timers and sockets run between some records and the next. */
async function* inTurns(records: Iterable<Row>, onBytes: OnBytes): AsyncGenerator<readonly Row[]> {
  const some: Row[] = [];
  let sizeBytes = 0;
  for (const record of records) {
    some.push(record);
    sizeBytes += record.key.length + record.stored.length;
    if (sizeBytes < TURN_BYTES) continue;
    yield some.splice(0);
    onBytes(sizeBytes);
    sizeBytes = 0;
    await nextTurn();
  }
  yield some;
  onBytes(sizeBytes);
}

async function* convert(
  files: readonly string[],
  conversion: Conversion,
  onBytes: OnBytes,
): AsyncGenerator<readonly Row[]> {
  const records: Row[] = [];
  const writer = new RecordWriter(conversion, (record) => records.push(record));
  for (const file of files)
    for await (const elements of elementsInFile(file, { onBytes })) {
      for (const element of elements) writer.add(element);
      yield records.splice(0);
    }
  writer.end();
  yield records;
}
