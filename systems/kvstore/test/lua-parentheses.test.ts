import { expect, it } from "vitest";
import { compile } from "../src/lua/compile.ts";
import { globalsFor } from "../src/lua/globals.ts";
import { Machine } from "../src/lua/machine.ts";

const PRELUDE = "local function two() return 1, 2 end local function n(...) return select('#', ...) end ";

it.each([
  ["return n(two())", 2],
  ["return n((two()))", 1],
  ["return n(((two())))", 1],
  ["return (n(two()))", 2],
  ["return n(n(two()), two() )", 3],
  ["return n((two()), two())", 3],
  ["return n((two() --[==[ ]] ) ]==] -- )\n ))", 1],
  ["return n(two() --[[ ) ]] -- )\n )", 2],
  ["return n((two''))", 1],
  ["return n((two{}))", 1],
  ["return n((string.gsub('a', 'a', 'b')))", 1],
  ["return n((('a'):gsub('a', 'b')))", 1],
  ["return n(('a'):gsub('a', 'b'))", 2],
  ["return n((unpack({})))", 1],
  ["return #{(two())}", 1],
  ["return (#{two()})", 2],
  ["local a, b = (two()) return b or 0", 0],
  ["return n((function() return (two()) end)())", 1],
  ["return n((function() return two() end)())", 2],
  ["return (function(...) return n((...)) end)(1, 2)", 1],
  ["return (function(...) return n(...) end)(1, 2)", 2],
])("Lua parentheses truncate multiple values to one: %j gives %i", (source, count) => {
  const machine = new Machine("test");
  const main = compile(PRELUDE + source, "test", machine, globalsFor(machine, {}));
  machine.start(60_000);
  expect(main([])).toEqual([count]);
});
