/** Two keys of one type, `a` and `b`, and single commands on them. Pure. */
import type { Round } from "../../../client-workload.ts";
import type { Prediction } from "../commands.ts";
import { hashes, lists, sets } from "./collections.ts";
import {
  type Draw,
  drawSome,
  exists,
  FIELDS,
  KEYS,
  type Key,
  type Keys,
  type Rows,
  store,
  type Words,
} from "./draw.ts";
import { expiringHashes } from "./expiring-hashes.ts";
import { anyType } from "./keys.ts";
import { sortedSets } from "./sorted-sets.ts";
import { entriesOf, type MaybeStream, streams } from "./streams.ts";
import { strings, texts } from "./strings.ts";

interface TypeRow {
  readonly name: string;
  readonly rows: Rows<unknown>;
  readonly empty: unknown;
  /** The operation that a read of such keys counts as, if a service may lack it. */
  readonly inspectsBy?: string;
}

const TABLE = {
  string: { name: "string", rows: strings, empty: "" },
  text: { name: "string", rows: texts, empty: "" },
  list: { name: "list", rows: lists, empty: [] },
  hash: { name: "hash", rows: hashes, empty: {} },
  expiringHash: { name: "hash", rows: expiringHashes, empty: {}, inspectsBy: "HPTTL" },
  set: { name: "set", rows: sets, empty: {} },
  zset: { name: "zset", rows: sortedSets, empty: {} },
  stream: { name: "stream", rows: streams, empty: {}, inspectsBy: "XINFO" },
};
export type Type = keyof typeof TABLE;
export const TYPES = TABLE as unknown as Readonly<Record<Type, TypeRow>>;

export interface State extends Keys {
  readonly type: Type;
  /** The set from which the last command has popped a member that the server chooses. */
  poppedFrom?: Key | undefined;
}

const OWN_TYPE_SHARE = 0.75;

/** The key, and its fields that have just expired, from which to draw. */
export type Given = Partial<Pick<Draw<unknown>, "key" | "fields">>;

export const otherKey = (key: Key): Key => (key === "a" ? "b" : "a");
export const clear = (state: State, key: Key): void => store(state, key, TYPES[state.type].empty);

export function planCommand(op: string, state: State, round: Round, given: Given = {}): Prediction<Words> | undefined {
  const { random, value } = round;
  const { name: typeName, rows, empty } = TYPES[state.type];
  const row = rows[op] ?? anyType[op];
  const key = given.key ?? random.pick(KEYS);
  const fields = drawSome(given.fields ?? FIELDS, random);
  const [field, ttl] = [random.pick(fields), 2 + random.int(3)];
  const drawn = {
    key,
    other: otherKey(key),
    field,
    fields,
    number: value(),
    ttl,
    random,
    mayBeExpired: "fields" in given,
  };
  const prediction = row?.({ ...state, ...drawn, value: state.values[key], empty, typeName });
  for (const each of KEYS) if (!exists(state.values[each])) state.ttls[each] = 0;
  return prediction;
}

/** Plans any command that the service has answered, mostly one of the keys' own type. */
export function planAny(state: State, round: Round, given: Given = {}, ownTypeShare = OWN_TYPE_SHARE) {
  const rows = round.random.chance(ownTypeShare) ? TYPES[state.type].rows : anyType;
  const ops = Object.keys(rows).filter((op) => round.operations.includes(op));
  return ops.length > 0 ? planCommand(round.random.pick(ops), state, round, given) : undefined;
}

/** What WATCH notices of a key: of a stream, not its group. */
export function visible({ type, values, ttls }: State, key: Key) {
  const value = type === "stream" ? entriesOf((values[key] as MaybeStream).entries) : values[key];
  return { value, length: Object.keys(value as object).length, ttl: ttls[key] };
}
