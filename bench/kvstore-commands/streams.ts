/** Workloads of streams. All entries of `a` are pending, and none of `b`. */
import { WHOLE_VALUE } from "./keys.ts";
import { commandsIn, FORM, member, repeat, type Table } from "./template.ts";

const entries = (key: string, n: number) =>
  Array.from({ length: n }, (_, i) => ["XADD", key, `${i}-1`, "name", member(i), "count", `${i}`]);

const NEW_JOB = "XADD jobs <call>-1 name value; XREADGROUP GROUP g c STREAMS jobs >";

export const STREAMS: Table = {
  name: "stream",
  unit: "entries",
  sizes: [100, 1000],
  fill: (n) => [
    ...entries("a", n),
    ...entries("b", n),
    ...commandsIn("XGROUP CREATE a g 0; XREADGROUP GROUP g c STREAMS a >; XGROUP CREATE b g $"),
    ["XGROUP", "CREATE", "jobs", "g", "$", "MKSTREAM"],
  ],
  rewrite: (n) => repeat("XCLAIM a g c 0 <id> JUSTID", 20, n),
  rows: [
    ["1", "XLEN a"],
    ["1", "XRANGE a <id> + COUNT 10"],
    ["1", "XREVRANGE a + - COUNT 100"],
    ["1", "XREAD COUNT 10 STREAMS a <id>"],
    ["1", "XPENDING a g"],
    ["n", "XRANGE a - +"],
    ["1", "XPENDING a g - + 10", FORM],
    ["1", "XINFO STREAM a", FORM],
    ["1", "XINFO GROUPS a", FORM],
    ["1", "XINFO CONSUMERS a g", FORM],
    ["log n", "XCLAIM a g c 0 <id>"],
    ["1", "XAUTOCLAIM a g c 0 <id> COUNT 10"],
    ["1", "XADD b MAXLEN <n> <call>-1 name value"],
    ["1", "XREADGROUP GROUP g c COUNT 1 STREAMS jobs >", { before: "XADD jobs <call>-1 name value" }],
    ["1", "XACK a g <id>; XCLAIM a g c 0 <id> FORCE JUSTID"],
    ["1", "XADD b MAXLEN ~ <n> <call>-1 name value"],
    ["1", "XADD b <call>-1 name value; XTRIM b MAXLEN <n>", { before: "XTRIM b MAXLEN <n>" }],
    ["1", "XADD b <call>-1 name value; XDEL b <call>-1"],
    [
      "1",
      "XADD b <call>-1 name value; XDELEX b DELREF IDS 1 <call>-1",
      { ...FORM, peer: "XADD b <call>-1 name value; XDEL b <call>-1" },
    ],
    [
      "1",
      `${NEW_JOB}; XACKDEL jobs g IDS 1 <call>-1`,
      { ...FORM, peer: `${NEW_JOB}; XACK jobs g <call>-1; XDEL jobs <call>-1` },
    ],
    [
      "1",
      "XNACK a g FAIL IDS 1 <id>; XCLAIM a g c 0 <id> JUSTID",
      { peer: "XACK a g <id>; XCLAIM a g c 0 <id> FORCE JUSTID" },
    ],
    ["1", "XSETID b <call>-1"],
    ["1", "XGROUP SETID b g $"],
    ["1", "XGROUP CREATE b new $; XGROUP DESTROY b new"],
    ["1", "XGROUP CREATECONSUMER a g new; XGROUP DELCONSUMER a g new"],
    ...WHOLE_VALUE,
  ],
};
