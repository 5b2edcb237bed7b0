/** Workloads of the commands for keys of any type. */
import { FORM, inBatches, member, repeat, type Table, type TableRow, UNORDERED } from "./template.ts";

/** Commands whose cost may depend on the type and size of the value at `a`. */
export const WHOLE_VALUE: readonly TableRow[] = [
  ["1", "MEMORY USAGE a", FORM],
  ["1", "OBJECT ENCODING a", FORM],
  ["1", "RENAME a moved; RENAME moved a"],
  ["n", "DUMP a", FORM],
  ["n", "COPY a copy REPLACE"],
  ["n log n", "RESTORE copy 0 <payload> REPLACE", { payload: "DUMP a" }],
];

export const KEYS: Table = {
  name: "keys",
  unit: "keys",
  sizes: [100, 4000],
  fill: (n) => [...inBatches("MSET", n, (i) => `${member(i)} value`), ...repeat("EXPIRE <member> 9000", n >> 2, n)],
  rewrite: (n) => inBatches("MSET", n >> 2, (i) => `${member(4 * i)} value`),
  rows: [
    ["1", "GET <member>"],
    ["1", "DBSIZE"],
    ["1", "RANDOMKEY", FORM],
    ["1", "SCAN 0 COUNT 100", FORM],
    ["1", "SCAN 0 MATCH *1 COUNT 100 TYPE string", FORM],
    ["1", "INFO", FORM],
    ["n", "KEYS *", UNORDERED],
    ["n", "KEYS *77", UNORDERED],
    ["1", "READRANGE member: z LIMIT 10", { ...FORM, peer: "SCAN 0 COUNT 20" }],
    ["1", "STATUS", { ...FORM, peer: "INFO replication" }],
    ["1", "DEL <member>; SET <member> value"],
    ["1", "SWAPDB 0 1; SWAPDB 0 1"],
  ],
};

export const FLUSHES: Table = {
  name: "flushes",
  unit: "keys",
  sizes: [1],
  fill: () => [],
  rows: [
    ["1", "SET a value; FLUSHDB"],
    ["1", "SET a value; FLUSHALL"],
  ],
};
