/**
 * Compares what is written by hand here with the libraries that could replace it: Lua, Protocol Buffers and PSBT.
 * Run: LIBRARIES=FOLDER npm run bench -- libraries [rounds], after `npm install --prefix FOLDER wasmoon fengari
 * @bufbuild/protobuf`.
 *
 * Rounds alternate between the contenders. A figure is the median of their CPU time for one call.
 */

import assert from "node:assert/strict";
import { readFileSync } from "node:fs";
import { createRequire } from "node:module";
import { join, resolve } from "node:path";
import { Transaction } from "@scure/btc-signer";
import protobufjs from "protobufjs";
import { createPsbt, decodePsbt, encodePsbt } from "../systems/blockchain/dist/psbt/psbt.js";
import { compile } from "../systems/kvstore/dist/lua/compile.js";
import { globalsFor } from "../systems/kvstore/dist/lua/globals.js";
import { Machine } from "../systems/kvstore/dist/lua/machine.js";
import { MAX_MESSAGES } from "../systems/whitewater/dist/etcd/grpc.js";
import { putRequest, rangeResponse, txnRequest } from "../systems/whitewater/dist/proto/kv.js";
import { alternate, median } from "./harness/measure.ts";
import { benchmark, type Row, spread, table } from "./harness/report.ts";

const folder = process.env.LIBRARIES;
assert(folder, "Set LIBRARIES to a folder in which wasmoon, fengari and @bufbuild/protobuf are installed.");
const library = createRequire(join(resolve(folder), "index.js"));
const rounds = Number(process.argv[2] ?? 7);

type Work = () => unknown;

const ROUND_MICROS = 100_000;

function microsPerCall(work: Work): number {
  const before = process.cpuUsage();
  for (let calls = 0, batch = 1; ; batch *= 2) {
    for (let n = 0; n < batch; n++) work();
    calls += batch;
    const { user, system } = process.cpuUsage(before);
    if (user + system >= ROUND_MICROS) return (user + system) / calls;
  }
}

/** `comparable` makes the results alike, which must then be equal. The first round only warms up. */
async function race(name: string, contenders: readonly Work[], comparable = (result: unknown) => result): Promise<Row> {
  for (const work of contenders) assert.deepEqual(comparable(work()), comparable(contenders[0]?.()), name);
  const results = await alternate(contenders, { rounds }, microsPerCall);
  return [name, ...results.map((micros) => spread(micros, median(micros) < 100 ? 2 : 0))];
}

const hex = (bytes: unknown): string => Buffer.from(bytes as Uint8Array).toString("hex");

/** Stands for `redis.call`. */
const call = (command: unknown, key: unknown): string => `${command} ${key}`;

function ourLua(source: string): Work {
  const machine = new Machine("bench");
  const main = compile(source, "bench", machine, globalsFor(machine, { call: ([a, b]) => [call(a, b)] }));
  return () => {
    machine.start(60_000);
    return main([])[0];
  };
}

/** Both libraries have Lua's C interface. wasmoon's converting wrappers are left out, since they cost more. */
async function wasmoon(source: string): Promise<Work> {
  const { lua, address } = (await new (library("wasmoon").LuaFactory)().createEngine()).global;
  const callback = (state: number): number => {
    lua.lua_pushstring(state, call(lua.lua_tolstring(state, 1, null), lua.lua_tolstring(state, 2, null)));
    return 1;
  };
  lua.lua_pushcclosure(address, lua.module.addFunction(callback, "ii"), 0);
  lua.lua_setglobal(address, "call");
  lua.luaL_loadstring(address, source);
  return () => {
    lua.lua_pushvalue(address, -1);
    lua.lua_pcallk(address, 0, 1, 0, 0, null);
    const result = lua.lua_tolstring(address, -1, null);
    lua.lua_settop(address, -2);
    return result;
  };
}

function fengari(source: string): Work {
  const { lua, lauxlib, lualib, to_luastring } = library("fengari");
  const state = lauxlib.luaL_newstate();
  lualib.luaL_openlibs(state);
  lua.lua_register(state, to_luastring("call"), () => {
    lua.lua_pushstring(state, to_luastring(call(lua.lua_tojsstring(state, 1), lua.lua_tojsstring(state, 2))));
    return 1;
  });
  lauxlib.luaL_loadstring(state, to_luastring(source));
  return () => {
    lua.lua_pushvalue(state, -1);
    lua.lua_pcall(state, 0, 1, 0);
    const result = lua.lua_tojsstring(state, -1);
    lua.lua_settop(state, -2);
    return result;
  };
}

async function luaTables(): Promise<string[]> {
  const contenders = async (source: string) => [ourLua(source), await wasmoon(source), fengari(source)];
  const calls = "local key = 'job:' .. 17 call('GET', key) call('INCR', key) return call('TTL', key)";
  const loop =
    "local t, n = {}, 0 for i = 1, 10000 do t[i] = i % 7 end for i = 1, #t do n = n + t[i] end return n .. ''";
  const speeds = [
    await race("three calls", await contenders(calls)),
    await race("a loop over 10,000", await contenders(loop)),
  ];
  const answers: Row[] = [];
  for (const expression of ["'job:' .. 10 / 2", "type(unpack)"])
    answers.push([`\`${expression}\``, ...(await contenders(`return ${expression}`)).map((work) => String(work()))]);
  return [
    table(["Lua, µs", "ours", "wasmoon", "fengari"], speeds),
    table(["what Lua answers", "ours", "wasmoon", "fengari"], answers),
  ];
}

/** Makes the schemas that @bufbuild/protobuf otherwise gets from its generator. */
function bufRegistry(types: readonly protobufjs.Type[]): { getMessage(name: string): unknown } {
  const { create, createFileRegistry } = library("@bufbuild/protobuf");
  const wkt = library("@bufbuild/protobuf/wkt");
  const fieldOf = ({ name, id, repeated, type, resolvedType }: protobufjs.Field) => ({
    name,
    number: id,
    label: wkt.FieldDescriptorProto_Label[repeated ? "REPEATED" : "OPTIONAL"],
    type: wkt.FieldDescriptorProto_Type[resolvedType ? "MESSAGE" : type.toUpperCase()],
    ...(resolvedType && { typeName: `.${resolvedType.name}` }),
  });
  const messageType = types.map(({ name, fieldsArray }) => ({ name, field: fieldsArray.map(fieldOf) }));
  return createFileRegistry(
    create(wkt.FileDescriptorProtoSchema, { name: "kv.proto", syntax: "proto3", messageType }),
    () => undefined,
  );
}

async function protobufTable(): Promise<string> {
  const root = new protobufjs.Root();
  for (const name of ["kv", "auth", "rpc"])
    protobufjs.parse(readFileSync(new URL(`../systems/whitewater/proto/${name}.proto`, import.meta.url), "utf8"), root);
  const { fromBinary, toBinary } = library("@bufbuild/protobuf");
  const names = ["PutRequest", "RangeResponse", "ResponseHeader", "KeyValue"];
  const registry = bufRegistry(names.map((name) => root.resolveAll().lookupType(name)));
  const both = <T>(name: string, ours: typeof putRequest | typeof rangeResponse, draft: T): Promise<Row> => {
    const bytes = ours.encode(draft as never);
    const type = root.lookupType(ours.name);
    const schema = registry.getMessage(type.name);
    const contenders = [
      () => ours.encode(ours.decode(bytes) as never),
      () => type.encode(type.decode(bytes)).finish(),
      () => toBinary(schema, fromBinary(schema, bytes)),
    ];
    return race(name, contenders, hex);
  };
  const row = { key: "/registry/pods/default/web-0", value: Buffer.alloc(256, 7) };
  const kvs = Array.from({ length: 100 }, (_, n) => ({ ...row, createRevision: 9, modRevision: 1e6 + n, version: 3 }));
  const flood = Buffer.alloc(1_500_000, "1200", "hex");
  const refusing = [
    () => assert.throws(() => txnRequest.decode(flood, MAX_MESSAGES)),
    () => void root.lookupType("TxnRequest").decode(flood),
  ];
  const bounded = [...(await race("750,000 empty operations, until they can be refused", refusing)), ""];
  return table(
    ["Protocol Buffers, decoded and encoded, µs", "ours", "protobufjs", "@bufbuild/protobuf"],
    [
      await both("a put of 256 bytes", putRequest, row),
      await both("a range of 100 keys", rangeResponse, { kvs, count: 100 }),
      bounded,
    ],
  );
}

async function psbtTable(): Promise<string> {
  const rows: Row[] = [];
  for (const count of [2, 1000]) {
    const inputs = Array.from({ length: count }, (_, index) => ({
      prevout: { hash: Buffer.alloc(32, 1), index },
      script: Buffer.alloc(0),
      sequence: 0,
      witness: [],
    }));
    const outputs = [{ value: 1000, script: Buffer.from([0, 20, ...Buffer.alloc(20, 3)]) }];
    const bytes = encodePsbt(createPsbt({ version: 2, inputs, outputs, lockTime: 0 }));
    const contenders = [() => encodePsbt(decodePsbt(bytes)), () => Transaction.fromPSBT(bytes).toPSBT(0)];
    rows.push(await race(`${count} inputs`, contenders, hex));
  }
  return table(["PSBT, decoded and encoded, µs", "ours", "@scure/btc-signer"], rows);
}

await benchmark(async () => [
  `CPU time for one call, ${rounds} rounds.`,
  ...(await luaTables()),
  await protobufTable(),
  await psbtTable(),
]);
