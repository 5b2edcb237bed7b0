/**
 * The store's databases against sixteen maps. Collections with parts are moved, swapped and flushed while the room of
 * earlier ones is still being freed, and none may lose its parts or leave any behind.
 */
import { join } from "node:path";
import { Random } from "@coracle/sim";
import { testSeed } from "@coracle/testing";
import { expect, it, onTestFinished } from "vitest";
import { operation } from "../src/store/apply/operations.ts";
import { isSystemRow } from "../src/store/collections/parts.ts";
import { readStream } from "../src/store/collections/streams/stream.ts";
import { TABLES } from "../src/store/databases/directory.ts";
import { encodeEntry, inDatabase, type Operation } from "../src/store/encoding/entry.ts";
import { isCollection, storedValue, valueIn } from "../src/store/encoding/value.ts";
import { openStore, type Store } from "../src/store/store.ts";
import { tempDir } from "./support/fixtures.ts";

const USED = [0, 1, 15];
const KEYS = ["", "a", "b", "c", "d", "\xff"];

interface Value {
  readonly text: string;
  readonly expiresAt?: number;
}

const bytes = (key: string): Buffer => Buffer.from(key, "latin1");

/** Changes the model, and returns the operations that do the same. A stream always has parts. */
function change(random: Random, model: Map<string, Value>[], now: number): Operation[] {
  const [from, to, key] = [random.pick(USED), random.pick(USED), random.pick(KEYS)];
  const [source, target] = [model[from], model[to]] as [Map<string, Value>, Map<string, Value>];
  const [value, name, text] = [source.get(key), bytes(key), `v${now}`];
  const stream = (): Operation[] => {
    source.set(key, { text });
    return [operation("remove", name), operation("edit", "xadd", name, "1-1", "f", text)];
  };
  const changes: (() => Operation[])[] = [
    ...[stream, stream, stream],
    () => {
      source.set(key, { text });
      return [operation("put", name, storedValue(bytes(text)))];
    },
    () => {
      const expiresAt = now + 1 + random.int(30);
      if (value) source.set(key, { ...value, expiresAt });
      return [operation("expireAt", name, String(expiresAt), "")];
    },
    () => {
      if (value && !target.has(key) && source.delete(key)) target.set(key, value);
      return from === to ? [] : [operation("move", name, String(to))];
    },
    () => {
      if (value) target.set(key, value);
      return from === to ? [] : [operation("copyInto", name, name, "R", String(to))];
    },
    () => {
      [model[from], model[to]] = [target, source];
      return [operation("swap", String(from), String(to))];
    },
    () => {
      if (random.chance(0.5)) return [];
      source.clear();
      return [operation("clear", "database")];
    },
    () => [operation("reap", String(1 + random.int(3)))],
  ];
  return random
    .pick(changes)()
    .map((one) => inDatabase(one, from));
}

function contentOf(store: Store, database: number): [string, string][] {
  const space = store.reader().database(database);
  return [...space.range({})].map(({ key, stored }) => [
    key.toString("latin1"),
    String(isCollection(stored) ? [...(readStream(space, key)?.range() ?? [])][0]?.fields[1] : valueIn(stored)),
  ]);
}

it("the 16 databases match a model across restarts and snapshots, and leave no orphaned rows", {
  timeout: 120_000,
}, async () => {
  const root = tempDir();
  const open = (name: string) => openStore({ dir: join(root, name), now: () => 0 });
  let [name, now] = ["first", 0];
  let store = await open(name);
  onTestFinished(() => store.close());
  const apply = (operations: Operation[]) =>
    store.apply([{ epoch: 1, index: now, command: encodeEntry(now, operations) }]);
  const random = new Random(testSeed);
  const model = Array.from({ length: 16 }, () => new Map<string, Value>());
  while (++now <= 3000) {
    for (const keys of model)
      for (const [key, { expiresAt = Infinity }] of keys) if (expiresAt <= now) keys.delete(key);
    apply(change(random, model, now));
    if (random.chance(0.01)) await store.flush();
    if (now % 1000 === 500) {
      await store.close();
      store = await open(name);
    } else if (now % 1000 === 0) {
      const { at, chunks } = await store.snapshot();
      name = String(now);
      const copy = await open(name);
      await copy.restore(at, chunks);
      await store.close();
      store = copy;
    }
    for (const database of USED) {
      const wanted = [...(model[database] ?? [])].map(([key, { text }]) => [key, text]);
      expect(contentOf(store, database), `database ${database} at ${now}`).toEqual(
        wanted.sort(([a = ""], [b = ""]) => (a < b ? -1 : 1)),
      );
    }
  }
  const reapAll = () => {
    for (now += 100; store.nextReap() !== undefined; now++) apply([operation("reap", "7")]);
  };
  reapAll();
  const lasting = USED.map(
    (database) => [...(model[database]?.values() ?? [])].filter(({ expiresAt }) => !expiresAt).length,
  );
  expect([USED.map((database) => store.reader().database(database).size), store.expiring]).toEqual([lasting, 0]);
  apply(USED.map((database) => inDatabase(operation("remove", ...KEYS.map(bytes)), database)));
  reapAll();
  const left = [...store.reader().parts.range({})].filter(
    ({ key }) => !isSystemRow(key) || (key[6] as number) >= TABLES.spared,
  );
  expect(left).toEqual([]);
});
