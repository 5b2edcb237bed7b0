/** Scripts are compared with a real Redis: the language, the conversions and the errors. */
import { createHash } from "node:crypto";
import { describe, expect, it } from "vitest";
import { changesToLoad } from "../src/server/scripts/loaded.ts";
import { METADATA_EDITS, metadataArguments, readAllMetadata, readMetadata } from "../src/store/metadata.ts";
import { sharedRedis74, sharedSolo } from "./support/fixtures.ts";
import { flat, framesIn } from "./support/frames.ts";
import { MemoryParts } from "./support/parts.ts";
import { resp, talk } from "./support/raw.ts";
import { redis74 } from "./support/redis-server.ts";
import { startSolo } from "./support/solo-server.ts";

type Words = readonly string[];
const solo = sharedSolo();

async function send(port: number, ...commands: Words[]): Promise<string[]> {
  const text = await talk(port, Buffer.concat([...commands, ["quit"]].map((words) => resp(...words))));
  return framesIn(text).slice(0, -1).map(flat);
}
const here = (...commands: Words[]) => send(solo.server.port, ...commands);
const evaluate = (source: string, ...rest: string[]): Words => ["eval", source, ...(rest.length > 0 ? rest : ["0"])];

/** Redis must give the same answer to each of these scripts. */
const ALIKE: Readonly<Record<string, readonly string[]>> = {
  numbers: [
    "return 3.99",
    "return {tostring(tonumber('inf')), tostring(tonumber('-inf')), tostring(tonumber('+Infinity')), tonumber('info')}",
    "return -3.99",
    "return tostring(10/2)",
    "return tostring(1/3)",
    "return cjson.encode({0, -7, 99999999999999, 1e14}) .. string.format('%g %g %.2g', 999999, 1e6, 100)",
    "return tostring(1e15) .. tostring(2^53) .. tostring(-0.1) .. tostring(1e100)",
    "return {1, 2.5, '3', 0x10, tonumber('0x1F'), tonumber(' 12 '), tonumber('1e2'), tonumber('z', 36), tonumber('9', 8)}",
    "return {5 % 3, -5 % 3, 5 % -3, 2 ^ 10, 7 / 2, '10' + 5, '3' * '4', -'2'}",
    "return tostring(1/0) .. tostring(-1/0) .. tostring(math.huge)",
    "return {math.floor(-1.5), math.ceil(-1.5), math.max(1, 5, 3), math.min(4, 2), math.abs(-3), math.fmod(7, 3), math.sqrt(16)}",
    "return {bit.band(0xff, 0x0f), bit.bor(1, 6), bit.bxor(5, 1), bit.lshift(1, 31), bit.rshift(-1, 28), bit.arshift(-16, 2), bit.bnot(0)}",
    "return {bit.tohex(255), bit.tohex(255, 4), bit.tohex(255, -2), bit.rol(0x12345678, 12), bit.ror(0x12345678, 12), bit.bswap(0x12345678)}",
  ],
  "commands about the server": [
    "return {redis.call('pubsub', 'numsub', 'x'), redis.call('pubsub', 'channels'), redis.call('pubsub', 'numpat')}",
    "return {#redis.call('info', 'server'):match('run_id:(%x+)'), redis.call('info'):match('role:(%a+)')}",
    "redis.call('set', 'k', 1) redis.call('info', 'all') return redis.call('getdel', 'k')",
    "return redis.call('pubsub', 'nosuch')",
    "return redis.call('pubsub', 'numpat', 'x')",
  ],
  "tonumber with a base": ["0xff", " 0XfF ", "+ff", "-ff", "-0", "-0x1", "0x", "-", "", "f f"].flatMap((text) =>
    [8, 16, 36].map((base) => `return tostring(tonumber('${text}', ${base}))`),
  ),
  "searching beyond the end": ["'', 10", "'', 10, true", "'c', 10"].map((args) => `return {('abc'):find(${args})}`),
  assert: ["false, 'x'", "nil", "false, 5", "false, {err = 'x'}", "1, 2"].flatMap((args) => [
    `return assert(${args})`,
    `return {pcall(assert, ${args})}`,
    `return {pcall(function() assert(${args}) end)}`,
  ]),
  "scores in RESP3": ["inf", "-inf", "1.5", "1234567890123456", "0.30000000000000004"].map(
    (score) => `redis.setresp(3) redis.call('zadd', 'z', '${score}', 'm') return redis.call('zscore', 'z', 'm')`,
  ),
  "booleans in RESP3": ["false", "true", "{false, {true}, {map = {a = false}}}"].map(
    (value) => `redis.setresp(3) return ${value}`,
  ),
  "tables with nil among their items": [
    "return {#{1, nil, 3}, #{nil, 2}, #{1, nil, 3, nil}, #{nil, 2, nil, 4, nil}, #{nil, nil}, #{1, 2, nil}}",
    "local a, b, c = unpack({1, nil, 3}) return c",
    "local function count(...) return select('#', unpack({...})) end return count(nil, 'why')",
    "local t = {pcall(function() return nil, 'why' end)} return t[#t]",
    "local s = '' for k in pairs({1, nil, 3, x = 1}) do s = s .. k end return s",
    "return {({'a', [1] = 'b'})[1], tostring(({[2] = 'b', 1, nil, 3})[2]), #{[3] = 3, 1, 2}}",
    "return {cjson.encode({1, nil, 3}), cmsgpack.pack({1, nil, 3}), cmsgpack.pack({1, nil, 3, x = 1})}",
    "local t = {1, nil, 3} table.insert(t, 4) return t[4]",
    "return {pcall(table.sort, {3, nil, 1}) or 'refused'}",
  ],
  "removing keys during pairs": [
    "local t = {x = 1} t[2] = 2 t[1] = 1 for k in pairs(t) do t[k] = nil end return tostring(next(t))",
    "local t = {x = 1} t[2] = 2 t[2] = nil t[1] = 1 t[2] = 2 for k in pairs(t) do t[k] = nil end return tostring(next(t))",
    "local t, n = {x = 1}, 0 t[2] = 2 t[1] = 1 t[1] = nil t[2] = nil t[2] = 2 for k in pairs(t) do n = n + 1 t[2] = k ~= 2 and t[2] or nil end return n",
  ],
  values: [
    "return nil",
    "return true",
    "return false",
    "return {1, 2, nil, 4}",
    "return {1, {2, {3, 'x'}}, 'y', false, true}",
    "return {ok = 'fine'}",
    "return {err = 'MY error'}",
    "return redis.error_reply('MY error')",
    "return redis.error_reply('alone')",
    "return redis.status_reply('OK')",
    "return {a = 1}",
    "return 1, 2, 3",
    "return",
    "local t = {} t[1] = 1 t[3] = 3 return #t >= 1",
  ],
  strings: [
    "return ('x'):rep(3) .. ('abc'):upper() .. ('ABC'):lower() .. ('abc'):reverse() .. ('abcdef'):sub(2, -2)",
    "return {('hello world'):find('o w'), ('hello'):find('l+'), ('hello'):find('(l)(l)'), ('a.b'):find('.', 1, true), ('abc'):find('b', -1)}",
    "return {('key = value'):match('(%w+)%s*=%s*(%w+)'), ('2026-12-23'):match('%d+-(%d+)'), ('x'):match('()x()')}",
    "return {('hello world'):gsub('o', '0'), ('hello'):gsub('', '-'), ('abc'):gsub('%w', '%0%0'), ('abc'):gsub('b', {b = 'X'})}",
    "return ('abc'):gsub('%w', function(c) if c == 'b' then return nil end return c:byte() end)",
    "local r = {} for k, v in ('a=1, b=2'):gmatch('(%w+)=(%w+)') do r[#r + 1] = k .. v end return r",
    "local r = {} for w in ('a^a^^a'):gmatch('^+a') do r[#r + 1] = w end return {r, ('aa'):gsub('^a', 'b')}",
    "return {select('#', ('a('):find('%(')), select('#', ('a('):find('[(]'))}",
    "local t, n = {1, 2}, 0 t[1.5] = 1 for _ in pairs(t) do n = n + 1 if n > 9 then break end end return n",
    "return {('f(a(b)c)d'):match('%b()'), ('THE (quick) fox'):find('%f[%a]%a+%f[%A]'), ('[x]'):match('%[(.-)%]')}",
    "return string.format('%5d|%-5d|%05d|%x|%X|%o|%5.2f|%e|%g|%s|%q|%c|%%', 42, 42, 42, 255, 255, 8, 3.14159, 12345.678, 0.0001, 'x', 'a\"b\\n', 65)",
    "return string.format('%.3s|%10s|%-10s|%g|%g|%.14g|%i', 'abcdef', 'r', 'l', 1e20, 100000, 0.1, 3.7)",
    "return {('abc'):byte(1, -1), string.char(72, 105), ('a\\0b'):len(), '\\65\\066\\n'}",
    "return 'a' .. 1 .. 2.5",
    "return {('x'):byte(10), ('x'):rep(0), ('x'):rep(-1), tostring(nil), tostring(true)}",
  ],
  tables: [
    "local t = {3, 1, 2} table.sort(t) return t",
    "local r = {} local function f(v) r[#r + 1] = v return r end f(1)[#f(2) + 2] = #f(3) return r",
    "local t = setmetatable({}, {__index = 5}) return {pcall(function() return t.x end)}",
    "local t = {3, 1, 2} table.sort(t, function(a, b) return a > b end) return t",
    "local t = {1, 2, 3} table.insert(t, 4) table.insert(t, 1, 0) table.remove(t) return {table.remove(t, 2), table.concat(t, ',')}",
    "return {table.concat({1, 2, 3}, '-', 2, 3), #{1, 2, 3}, table.getn({1, 2}), table.maxn({[5] = 1}), unpack({1, 2, 3}, 2)}",
    "local s = 0 for k, v in pairs({a = 1, b = 2, 3}) do s = s + v end return s",
    "local r = {} for i, v in ipairs({5, 6, nil, 7}) do r[#r + 1] = i * v end return r",
    "local t = {} for i = 1, 100 do t[i] = i end for i = 1, 50 do table.remove(t, 1) end return {#t, t[1], t[50]}",
    "local t = {a = 1, b = 2, c = 3} for k in pairs(t) do t[k] = nil end return next(t) == nil",
    "return {select('#', 1, nil, 3), select(2, 'a', 'b', 'c')}",
    "local t = setmetatable({}, {__index = function(_, k) return k .. '!' end}) return {t.x, rawget(t, 'x') == nil}",
    "local a = setmetatable({v = 1}, {__add = function(x, y) return x.v + y end, __call = function(s, n) return n * 2 end}) return {a + 5, a(4)}",
  ],
  "fields that name a type of reply": ["err = false, 1", "ok = 1, 2", "ok = true", "double = 0/0"].map(
    (fields) => `return {${fields}}`,
  ),
  "control flow": [
    "local s = 0 for i = 10, 1, -3 do s = s * 100 + i end return s",
    "local i = 0 while true do i = i + 1 if i > 5 then break end end return i",
    "local i = 0 repeat local j = i i = i + 1 until j >= 3 return i",
    "local function fib(n) if n < 2 then return n end return fib(n - 1) + fib(n - 2) end return fib(15)",
    "local fs = {} for i = 1, 3 do fs[i] = function() i = i + 1 return i end end fs[1]() return {fs[1](), fs[2]()}",
    "local function f(...) local a, b = ... return b, a, select('#', ...) end return {f(1, 2, 3)}",
    "local a, b = 1, 2 a, b = b, a return {a, b}",
    "local t = {} function t.f(x) return x end function t:g() return self == t end return {t.f(3), t:g()}",
    "return {nil and 1, false or 2, 0 and 3, not nil, 1 < 2, 'a' < 'b', 1 == '1'}",
    "return {pcall(function() error('oops') end)}",
    "return {pcall(function() error({code = 5}) end)}",
    "return {pcall(error, 'plain', 0)}",
    "local ok, e = pcall(redis.call, 'get') return {ok, type(e)}",
    "return {xpcall(function() error('x', 0) end, function(m) return m .. '!' end)}",
    "return loadstring('return 1 + 1')()",
  ],
  errors: [
    "return unknown",
    "x = 1",
    "return nil + 1",
    "local t = nil return t.x",
    "return {} .. 'x'",
    "return #5",
    "return 1 < 'x'",
    "local a a()",
    "error('mine')",
    "error({err = 'CODE mine'})",
    "return redis.call('nosuch')",
    "return redis.call('get')",
    "return redis.call('incr', 'text')",
    "return redis.pcall('incr', 'text')",
    "string.x = 1",
    "return redis.call()",
    "return redis.call({})",
    "return ('x'):bad()",
  ],
  libraries: [
    `return cjson.encode({1, 2.5, 'a/b"\\n', true, cjson.null, {}})`,
    `return cjson.encode({a = {b = {1, 2}}})`,
    `local t = cjson.decode('{"a":[1,2,{"b":null}],"c":"\\\\u00e9\\\\ud83d\\\\ude00","d":1.5}') return {t.a[1], t.a[3].b == cjson.null, t.c, tostring(t.d)}`,
    `return pcall(cjson.decode, '{bad')`,
    "return cmsgpack.pack({1, -1, 200, -200, 70000, 2^40, 1.5, 0.1, 'text', true, {}}, 'next', nil)",
    "return {cmsgpack.unpack(cmsgpack.pack({1, {a = 'b'}, 'x'}, 2))}",
    "return {cmsgpack.unpack_one(cmsgpack.pack(1) .. cmsgpack.pack('two'))}",
    "return cmsgpack.pack(('x'):rep(300), {a = 1})",
    "return struct.pack('>I4hBs', 1, -2, 3, 'text')",
    "return {struct.unpack('<i4>H', struct.pack('<i4>H', -5, 500)), struct.size('>I4d')}",
    "return struct.pack('<d>f!8BI4', 1.5, 2.5, 1, 2)",
    "return redis.sha1hex('abc')",
    "return {type(redis.call), type(KEYS), redis.LOG_WARNING, math.pi > 3}",
    "return {cjson.encode_max_depth(1), pcall(cjson.encode, {{1}}), cjson.encode_max_depth(1000), cjson.encode_keep_buffer(true)}",
    "return {cjson.decode_max_depth(1), pcall(cjson.decode, '[[1]]'), cjson.decode_max_depth(1000), pcall(cjson.decode_max_depth, 0)}",
    "cjson.encode_invalid_numbers(true) local t = cjson.encode({1/0, 0/0}) cjson.encode_invalid_numbers(false) return {t, pcall(cjson.encode, 1/0)}",
    "cjson.encode_number_precision(3) local t = cjson.encode({3.14159, 1234.5}) cjson.encode_number_precision(14) return t",
    "cjson.encode_sparse_array(true) local t = cjson.encode({[1] = 1, [100] = 2}) cjson.encode_sparse_array(false) return {t, pcall(cjson.encode, {[1] = 1, [100] = 2})}",
    "math.randomseed(10) local a = math.random() math.randomseed('10') return a == math.random()",
  ],
  "the helper functions of the redis table": [
    "return redis.sha1hex()",
    "return redis.sha1hex('a', 'b')",
    "return redis.error_reply({})",
    "return redis.error_reply('a', 'b')",
    "return redis.status_reply()",
    "redis.setresp(5)",
    "redis.setresp()",
    "redis.log()",
    "redis.log('x', 'y')",
    "redis.log(9, 'y')",
    "return redis.acl_check_cmd('set', 'a', 1)",
    "return redis.acl_check_cmd('nosuch')",
    "return redis.acl_check_cmd()",
    "return redis.breakpoint()",
    "return loadstring(string.dump(function() return 1 end))()",
    "return redis.call('cluster', 'reset')",
    "return redis.call('monitor')",
    "#!lua flags=no-writes\nreturn redis.call('publish', 'a', 'b')",
    "#!lua flags=no-writes\nreturn redis.call('pfcount', 'a')",
    "#!lua flags=no-writes\nreturn redis.call('restore', 'a', 0, 'x')",
    "#!lua flags=no-writes\nreturn redis.call('xread', 'streams', 's', '0')",
  ],
  "the shebang line and its flags": [
    "#!lua\nreturn 1",
    "#!lua flags=no-writes,allow-stale\nreturn redis.call('get', 'text')",
    "#!lua flags=no-writes\nreturn redis.call('set', 'text', 'x')",
    "#!lua flags=allow-oom,what\nreturn 1",
    "#!lua badger=data\nreturn 1",
    "#!other\nreturn 1",
    "#!lua",
    "#!lua\n\nerror('in line 3')",
  ],
  "read-only globals and libraries": [
    "setmetatable(_G, {})",
    "getmetatable(_G).__index = {}",
    "redis = 1",
    "redis.call = nil",
    "cjson.encode = nil",
    "return type(getmetatable(_G))",
  ],
  commands: [
    "redis.call('set', KEYS[1], ARGV[1]) return redis.call('get', KEYS[1])",
    "return {redis.call('set', 'a', 1), redis.call('get', 'none'), redis.call('incrby', 'a', 5), redis.call('mget', 'a', 'none')}",
    "redis.call('hset', 'h', 'f', 1) return redis.call('hgetall', 'h')",
    "return redis.call('ping')",
    "redis.setresp(3) redis.call('hset', 'h', 'f', 1) return redis.call('hgetall', 'h')",
    "redis.setresp(3) return {redis.call('get', 'none'), 1}",
    "redis.call('mset', 'a', 9007199254740991, 'b', 0.1, 'c', 1e15, 'd', -2^60) return redis.call('mget', 'a', 'b', 'c', 'd')",
    "redis.call('set', 'kept', 'yes') error('after it')",
  ],
};

describe.skipIf(!redis74())("Lua scripts reply as in a real Redis", () => {
  const redis = sharedRedis74();

  it.each(Object.keys(ALIKE))("%s", async (name) => {
    for (const version of ["2", "3"]) {
      const commands: Words[] = [["hello", version], ["flushall"], ["set", "text", "abc"]];
      for (const source of ALIKE[name] ?? []) commands.push(evaluate(source, "1", "key", "value"));
      commands.push(["get", "kept"]);
      const [ours, theirs] = [await here(...commands), await send(redis.port, ...commands)];
      const output = (answers: string[]) => answers.slice(1).map((answer, i) => `${commands[i + 1]?.[1]} -> ${answer}`);
      expect(output(ours)).toEqual(output(theirs));
    }
  });
});

describe("a Lua script", () => {
  it.each(["1e19", "-1e19", "2^64", "1/0", "0/0"])(
    "that returns %s gives the lowest integer, as Redis on x86 does",
    async (number) => {
      expect(await here(evaluate(`return ${number}`))).toEqual([":-9223372036854775808"]);
    },
  );

  it("is known by its SHA-1 once it has run or was loaded", async () => {
    const source = "return ARGV[1]";
    const sha = createHash("sha1").update(source).digest("hex");
    const answers = await here(
      ["script", "flush"],
      ["evalsha", sha, "0", "a"],
      evaluate(source, "0", "b"),
      ["evalsha", sha.toUpperCase(), "0", "c"],
      ["script", "exists", sha, "0".repeat(40)],
      ["script", "load", source],
    );
    expect(answers.map((answer) => answer.replace(/^\$\d+ /, ""))).toEqual([
      "+OK",
      "-NOSCRIPT No matching script. Please use EVAL.",
      "b",
      "c",
      expect.stringContaining(":1, :0"),
      sha,
    ]);
  });

  it("is cached again if it runs right after SCRIPT FLUSH", async () => {
    const source = "return 'again'";
    const exists = ["script", "exists", createHash("sha1").update(source).digest("hex")];
    const [, , unknown] = await here(evaluate(source), ["script", "flush"], exists);
    const [, known] = await here(evaluate(source), exists);
    expect([unknown, known]).toEqual([expect.stringContaining(":0"), expect.stringContaining(":1")]);
  });

  it("can be loaded inside a transaction, and survives FLUSHALL but not SCRIPT FLUSH", async () => {
    const source = "return 'loaded'";
    const sha = createHash("sha1").update(source).digest("hex");
    await using other = await startSolo();
    const answers = await send(
      other.server.port,
      ["multi"],
      ["script", "load", source],
      ["evalsha", sha, "0"],
      ["exec"],
      ["flushall"],
    );
    expect(answers.at(-2)).toContain("loaded");
    expect(readMetadata(other.store.reader().parts, "scripts", sha)?.toString()).toBe(source);
    expect(await send(other.server.port, ["script", "flush"], ["script", "exists", sha])).toEqual(["+OK", "*1 [:0]"]);
    expect(readMetadata(other.store.reader().parts, "scripts", sha)).toBeUndefined();
  });

  it("is evicted once newer loaded scripts exceed the size limit", async () => {
    await using other = await startSolo();
    const padding = `--${"x".repeat(4 * 2 ** 20)}`;
    for (let i = 0; i < 5; i++) await send(other.server.port, ["script", "load", `return ${i} ${padding}`]);
    const kept = [...readAllMetadata(other.store.reader().parts, "scripts").values()];
    expect(kept.map((source) => source.toString("latin1", 0, 8)).sort()).toEqual(["return 3", "return 4"]);
  });

  it("can be loaded and run while the disk is full, but is not persisted then", async () => {
    await using other = await startSolo({}, { disk: { freeBytes: 0, refusal: () => "the disk is full" } });
    const source = "return redis.call('exists', KEYS[1])";
    const sha = createHash("sha1").update(source).digest("hex");
    const answers = await send(
      other.server.port,
      ["script", "load", source],
      ["evalsha", sha, "1", "k"],
      ["set", "k", "1"],
    );
    expect(answers).toEqual([`$40 ${sha}`, ":0", "-MISCONF the disk is full"]);
    expect(readMetadata(other.store.reader().parts, "scripts", sha)).toBeUndefined();
  });

  it("that was loaded is not evicted while in use, even by scripts that only run with EVAL", () => {
    const parts = new MemoryParts();
    const script = (digit: string, mib: number) => ({ sha: digit.repeat(40), source: Buffer.alloc(mib * 2 ** 20, 1) });
    const [used, unused, added, ran] = [script("a", 1), script("b", 15), script("c", 2), script("d", 9)];
    for (const { sha, source } of [used, unused])
      METADATA_EDITS.note({ parts }, metadataArguments("scripts", Buffer.of(1), [[sha, source]]));
    const changes = changesToLoad(parts, added, [added, ran, used, unused]);
    expect(changes.map(([sha, source]) => [sha, source?.length])).toEqual([
      [unused.sha, undefined],
      [added.sha, added.source.length],
    ]);
  });

  it("may not return a table that contains itself more than once", async () => {
    const [answer] = await here(evaluate("local t = {} t[1] = t t[2] = t return t"));
    expect(answer).toContain("the reply would be larger");
  });

  it("is subject to the same reply size limit as other commands", async () => {
    const [answer] = await here(
      evaluate("local text, t = string.rep('x', 2^20), {} for i = 1, 64 do t[i] = text end return t"),
    );
    expect(answer).toContain("the reply would be larger");
  });

  it("writes nothing if a full disk refuses one of its writes", async () => {
    let isFull = false;
    const disk = { freeBytes: 1, refusal: () => (isFull ? "The data disk is full." : undefined) };
    await using other = await startSolo({}, { disk });
    await send(other.server.port, ["set", "a", "1"]);
    isFull = true;
    const answers = await send(
      other.server.port,
      evaluate("redis.call('del', 'a') redis.call('set', 'b', 1)"),
      evaluate("redis.call('del', 'a') return redis.pcall('set', 'b', 1)"),
      ["get", "a"],
      evaluate("return redis.call('del', 'a')"),
    );
    const refusal = "-MISCONF The data disk is full.";
    expect(answers).toEqual([refusal, refusal, "$1 1", ":1"]);
  });

  it("writes to the server's log", async () => {
    const output: unknown[] = [];
    const logger = { info: () => {}, error: () => {}, warn: (...line: unknown[]) => void output.push(line) };
    await using other = await startSolo({ logger });
    await send(
      other.server.port,
      evaluate("redis.log(redis.LOG_WARNING, 'low on', 5) redis.log(redis.LOG_DEBUG, 'x')"),
    );
    expect(output).toEqual([["a script warns", { text: "low on 5" }]]);
  });

  it("sees the writes of other commands in the same batch, and they see its writes", async () => {
    const add = evaluate("return redis.call('incrby', KEYS[1], ARGV[1])", "1", "sum", "1");
    await here(["del", "sum"]);
    const clients = Array.from({ length: 20 }, () => here(add, ["incr", "sum"], add));
    const seen = (await Promise.all(clients)).flat().map((answer) => Number(answer.slice(1)));
    expect(seen.sort((a, b) => a - b)).toEqual(Array.from({ length: 60 }, (_, i) => i + 1));
  });

  it("can run inside a transaction", async () => {
    const script = evaluate("redis.call('incr', 'n') return redis.call('get', 'n')");
    const answers = await here(
      ["set", "n", "1"],
      ["multi"],
      ["incr", "n"],
      script,
      ["get", "n"],
      ["exec"],
      ["get", "n"],
    );
    expect(answers.at(-2)).toContain(":2");
    expect(answers.at(-1)).toBe("$1 3");
    const watched = await here(["watch", "n"], ["multi"], script, ["exec"], ["get", "n"]);
    expect(watched.at(-1)).toBe("$1 4");
  });

  it("can't reach JavaScript's prototypes or constructors", async () => {
    const tries = ["constructor", "__proto__", "prototype", "toString"].map((name) =>
      evaluate(`local t = {} return {t.${name} == nil, ('x').${name} == nil, redis.${name} == nil}`),
    );
    for (const answer of await here(...tries)) expect(answer).toContain(":1, :1, :1");
  });
});

it("an error with a million line breaks becomes one line without stalling the server", async () => {
  const [reply] = await here(evaluate("return {err = 'MY a' .. string.char(10):rep(1e6) .. 'b'}"));
  expect(reply?.replace(/ +/g, " ")).toBe("-MY a b");
});

it.each([
  ["string.format('%.0f %.0f %.0f %.2f %.2f', 0.5, 2.5, 3.5, 0.125, 1.005)", "0 2 4 0.12 1.00"],
  ["string.format('%.0e %.0e %.2g', 25, 9.5, 0.125)", "2e+01 1e+01 0.12"],
  ["string.format('%.1f %.99g', 1e21, 1 / 1024)", "1000000000000000000000.0 0.0009765625"],
  ["string.format('%u %+u [%.0d]', -1, 1, 0)", "18446744073709551615 1 []"],
  ["string.format('%#.0f %#g %#.0e %#.3o', 1, 1, 1, 8)", "1. 1.00000 1.e+00 010"],
  ["tostring(100000000000005)", "1e+14"],
])("%s returns %s, as in Redis", async (expression, text) => {
  expect(await here(evaluate(`return ${expression}`))).toEqual([`$${text.length} ${text}`]);
});

it("the bit library rounds halves to the even integer", async () => {
  expect(await here(evaluate("return {bit.tobit(2.5), bit.tobit(-1.5), bit.tobit(0.5)}"))).toEqual([
    "*3 [:2, :-2, :0]",
  ]);
});

it("cjson.encode refuses a table that is nested too deep with Redis' message", async () => {
  const [reply] = await here(evaluate("local t = {} t[1] = t return cjson.encode(t)"));
  expect(reply).toContain("Cannot serialise, excessive nesting (1001)");
});
