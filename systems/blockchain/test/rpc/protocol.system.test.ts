import { describe, expect, it } from "vitest";
import type { RpcContext } from "../../src/rpc/context.ts";
import { RpcError } from "../../src/rpc/errors.ts";
import { createInvoke } from "../../src/rpc/invoke.ts";
import { jsonText, reviveSmallAmounts } from "../../src/rpc/json.ts";
import { method, optional, param, readParameters, withDefault, withFields } from "../../src/rpc/method.ts";
import { controlMethods } from "../../src/rpc/methods/control.ts";
import { answer } from "../../src/rpc/server/protocol.ts";
import { coins } from "../../src/rpc/views/numbers.ts";

const call = { signal: new AbortController().signal, wallet: undefined };

const ask = async (request: unknown): Promise<{ status: number; body: unknown }> => {
  const text = typeof request === "string" ? request : JSON.stringify(request);
  const { status, body } = await answer(
    text,
    async (name, params) => {
      if (name === "missing") throw new RpcError("methodNotFound", "Method not found");
      if (name === "broken") throw new RpcError("invalidParameter", "no");
      return { name, params };
    },
    call,
  );
  const answered = Buffer.concat(body).toString();
  return { status, body: answered === "" ? undefined : JSON.parse(answered) };
};

describe("JSON-RPC parameters", () => {
  const table = { first: param.string(""), second: optional(param.string("")) };
  const read = (given: unknown) => readParameters({ name: "m", parameters: table }, given);

  it("may be given by position and by name at once", () => {
    expect(read({ args: ["a"], second: "b" })).toEqual({ first: "a", second: "b" });
    expect(() => read({ args: ["a"], first: "b" })).toThrow("first specified twice both as positional and named");
    expect(() => read([null, 5])).toThrow("first is missing");
    expect(() => read({ args: ["a", "b", "c"] })).toThrow("3 parameters given, 2 are the most");
  });
});

describe("the JSON-RPC server", () => {
  it("answers a 1.0 request with both result and error, and maps errors to HTTP statuses", async () => {
    expect(await ask({ id: 7, method: "a", params: [1] })).toEqual({
      status: 200,
      body: { result: { name: "a", params: [1] }, error: null, id: 7 },
    });
    expect(await ask({ id: 7, method: "missing" })).toMatchObject({ status: 404, body: { error: { code: -32601 } } });
    expect(await ask({ id: 7, method: "broken" })).toMatchObject({ status: 500, body: { result: null, id: 7 } });
  });

  it("answers a 2.0 request with either result or error, and with HTTP 200", async () => {
    expect(await ask({ jsonrpc: "2.0", id: "x", method: "a" })).toEqual({
      status: 200,
      body: { jsonrpc: "2.0", result: { name: "a", params: [] }, id: "x" },
    });
    expect(await ask({ jsonrpc: "2.0", id: 1, method: "broken" })).toEqual({
      status: 200,
      body: { jsonrpc: "2.0", error: { code: -8, message: "no" }, id: 1 },
    });
  });

  it("answers nothing to a notification", async () => {
    expect(await ask({ jsonrpc: "2.0", method: "a" })).toEqual({ status: 204, body: undefined });
    expect(await ask([{ jsonrpc: "2.0", method: "a" }])).toEqual({ status: 204, body: undefined });
  });

  it("answers a batch call by call", async () => {
    const { status, body } = await ask([{ id: 1, method: "a" }, 5, { jsonrpc: "2.0", id: 2, method: "missing" }]);
    expect(status).toBe(200);
    expect(body).toMatchObject([
      { id: 1, error: null },
      { error: { code: -32600 } },
      { id: 2, error: { code: -32601 } },
    ]);
    expect(await ask(Array(1001).fill({ id: 1, method: "a" }))).toMatchObject({ status: 400 });
  });

  it("answers invalid JSON with -32700 and an invalid request with -32600", async () => {
    expect(await ask("{")).toMatchObject({ status: 500, body: { error: { code: -32700 } } });
    expect(await ask({ id: 1, method: 5 })).toMatchObject({ status: 400, body: { error: { code: -32600 } } });
  });
});

describe("JSON-RPC parameters", () => {
  const row = method(
    "row",
    "Test",
    "",
    {
      height: param.integer("height", 0),
      verbose: withDefault(param.boolean("much"), true),
      note: optional(param.string("text")),
    },
    () => undefined,
  );
  const read = (given: unknown): unknown => readParameters(row, given);
  const code = (given: unknown): number => {
    try {
      read(given);
    } catch (error) {
      return (error as RpcError).rpcCode;
    }
    return 0;
  };

  it("are read by position or by name, with defaults", () => {
    expect(read([5])).toEqual({ height: 5, verbose: true, note: undefined });
    expect(read({ note: "x", height: 5, verbose: false })).toEqual({ height: 5, verbose: false, note: "x" });
    expect(read([5, null, "x"])).toEqual({ height: 5, verbose: true, note: "x" });
  });

  it("that are missing or invalid are refused with Bitcoin Core's codes", () => {
    expect(code([])).toBe(-1);
    expect(code(["5"])).toBe(-3);
    expect(code([-1])).toBe(-8);
    expect(code([1, true, "x", 4])).toBe(-1);
    expect(code({ height: 1, other: 2 })).toBe(-8);
    expect(code("x")).toBe(-32600);
  });

  it("with a value outside their enum are refused with the code that the method specifies", () => {
    const codeOf = (read: () => unknown): number | undefined => {
      try {
        read();
      } catch (error) {
        return (error as RpcError).rpcCode;
      }
      return undefined;
    };
    expect(codeOf(() => param.oneOf("", ["a"]).read("b", "kind"))).toBe(-8);
    expect(codeOf(() => param.oneOf("", ["a"], "misc").read("b", "kind"))).toBe(-1);
    expect(codeOf(() => param.oneOf("", ["a"]).read(1, "kind"))).toBe(-3);
  });

  it("that are hashes are converted to internal byte order", () => {
    const hash = param.hash("h").read(`00${"11".repeat(31)}`, "h");
    expect(hash.at(-1)).toBe(0);
    expect(() => param.hash("h").read("12", "h")).toThrow(/length 64/);
  });
});

it("the fields of `options` may be passed as named parameters, as in Bitcoin Core", () => {
  const options = withFields(optional(param.json("more")), ["fee_rate", "lock"]);
  const row = method("pay", "Test", "", { amount: param.integer("how much"), options }, () => 0);
  expect(readParameters(row, { amount: 1, fee_rate: 2, lock: true })).toEqual({
    amount: 1,
    options: { fee_rate: 2, lock: true },
  });
  expect(() => readParameters(row, { amount: 1, lock: false, options: {} })).toThrow(
    "Parameter options conflicts with parameter lock",
  );
  expect(() => readParameters(row, { amount: 1, fee_rat: 2 })).toThrow("Unknown named parameter fee_rat");
});

it("JSON-RPC writes amounts with eight decimals, and leaves other numbers unchanged", async () => {
  const result = [coins(1), coins(50e8), coins(-2820), coins(0), 1, "1.00000000", { fee: coins(21e14) }];
  const { body } = await answer('{"method":"m","id":1}', async () => result, call);
  expect(Buffer.concat(body).toString()).toContain(
    '[0.00000001,50.00000000,-0.00002820,0.00000000,1,"1.00000000",{"fee":21000000.00000000}]',
  );
});

it("the CLI prints small amounts without an exponent, and keeps difficulties exact", () => {
  const text = "[0.00000001,-0.00000099,0.00002820,4.656542373906925e-10,0]";
  expect(jsonText(JSON.parse(text, reviveSmallAmounts))).toBe(
    "[0.00000001,-0.00000099,0.0000282,4.656542373906925e-10,0]",
  );
});

it("a method that distinguishes null from a missing parameter receives the null", async () => {
  const invoke = createInvoke(
    {} as unknown as RpcContext,
    controlMethods(() => []),
  );
  const echo = (params: unknown) => invoke("echo", params, { signal: new AbortController().signal, wallet: undefined });
  expect(await echo({ arg2: null })).toEqual([null, null, null]);
  expect(await echo({ args: [0], arg2: 2 })).toEqual([0, null, 2]);
  expect(await echo([])).toEqual([]);
});
