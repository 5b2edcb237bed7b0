import { describe, expect, it } from "vitest";
import { RpcError } from "../../src/rpc/errors.ts";
import { createDispatch } from "../../src/rpc/server/dispatch.ts";
import { RequestMemory } from "../../src/rpc/server/request-memory.ts";

const limits = { batchRequestLimit: 3, batchResponseMaxSize: 200, httpTimeoutMs: 30_000 };
let time = 0;
const handle = (method, params) => {
  if (method === "slow") time += 20_000;
  if (method === "fail") throw new RpcError(3, "execution reverted", "0x01");
  return method === "nothing" ? undefined : (params ?? method);
};
const dispatch = createDispatch(handle, limits, { now: () => time });
const ask = async (body) => {
  const text = await dispatch(Buffer.from(typeof body === "string" ? body : JSON.stringify(body)));
  return text === undefined ? undefined : JSON.parse(text);
};
const request = (method, id: unknown = 1, params: unknown = undefined) => ({ jsonrpc: "2.0", id, method, params });

describe("JSON-RPC requests", () => {
  it("are answered with their id, errors with code and data", async () => {
    expect(await ask(request("a", "x"))).toEqual({ jsonrpc: "2.0", id: "x", result: "a" });
    expect(await ask(request("nothing"))).toEqual({ jsonrpc: "2.0", id: 1, result: null });
    const error = { code: 3, message: "execution reverted", data: "0x01" };
    expect(await ask(request("fail"))).toEqual({ jsonrpc: "2.0", id: 1, error });
  });

  it("that are invalid are refused", async () => {
    expect((await ask("{")).error.code).toBe(-32700);
    expect((await ask({ id: 5, method: "a" })).error).toEqual({ code: -32600, message: "invalid request" });
    expect((await ask({ jsonrpc: "2.0", id: {}, method: "a" })).id).toBeNull();
    expect((await ask("null")).error.code).toBe(-32600);
  });

  it("without an id get no answer", async () => {
    expect(await ask({ jsonrpc: "2.0", method: "a" })).toBeUndefined();
    expect(await ask([{ jsonrpc: "2.0", method: "a" }])).toBeUndefined();
  });

  it("may nest 100 deep, whatever their strings hold", async () => {
    const nested = (depth) => `{"jsonrpc":"2.0","id":1,"method":"a","params":${"[".repeat(depth)}${"]".repeat(depth)}}`;
    expect((await ask(nested(99))).result).toBeDefined();
    expect((await ask(nested(100))).error.message).toContain("more than 100 deep");
    expect((await ask(nested(2_000_000))).error.code).toBe(-32700);
    const text = `\\"${"[".repeat(1_000)}`;
    expect((await ask(request("a", 1, [text]))).result).toEqual([text]);
  });
});

describe("large requests", () => {
  it("may have half a million values", async () => {
    expect((await ask(request("nothing", 1, Array(499_000).fill(0)))).result).toBeNull();
    expect((await ask(request("nothing", 1, Array(500_001).fill(0)))).error.message).toContain("500000 values");
  });

  it("are deferred to the next event loop turn once this one has produced large answers", async () => {
    const large = createDispatch(() => "x".repeat(9 << 20), limits);
    const answers = [1, 2, 3].map((id) => large(Buffer.from(JSON.stringify(request("read", id)))));
    expect(answers.map((answer) => typeof answer)).toEqual(["string", "string", "object"]);
    expect(await answers[2]).toHaveLength((answers[0] as string).length);
  });

  it("share a memory budget, from which small requests are exempt", async () => {
    const finish: (() => void)[] = [];
    const handle = (method) => (method === "wait" ? new Promise<void>((end) => finish.push(end)) : "x".repeat(40_000));
    const roomy = { ...limits, batchRequestLimit: 10, batchResponseMaxSize: 1e6 };
    const shared = createDispatch(handle, roomy, { requestMemory: new RequestMemory(150_000) });
    const codesOf = async (body) =>
      [JSON.parse((await shared(Buffer.from(JSON.stringify(body))))!)].flat().map(({ error }) => error?.code);
    const large = ["x".repeat(100_000)];
    const batch = [1, 2, 3].map((id) => request("read", id));
    const first = codesOf(request("wait", 1, large));
    expect(await codesOf(request("read", 1, large))).toEqual([-32005]);
    expect(await codesOf(batch)).toEqual([undefined, undefined, -32005]);
    expect(await codesOf(request("read"))).toEqual([undefined]);
    finish[0]!();
    await first;
    expect(await codesOf(batch)).toEqual([undefined, undefined, undefined]);
  });
});

describe("batches", () => {
  it("keep their order, and leave out notifications", async () => {
    const answers = await ask([request("a", 1), { jsonrpc: "2.0", method: "b" }, request("c", 3)]);
    expect(answers.map(({ id, result }) => [id, result])).toEqual([
      [1, "a"],
      [3, "c"],
    ]);
  });

  it("submit consecutive transactions concurrently, and run later requests after them", async () => {
    const heard: string[] = [];
    const busy = createDispatch(async (method, [name]) => {
      heard.push(`${name} begins`);
      await new Promise((resolve) => setImmediate(resolve));
      heard.push(`${name} ends`);
      return method;
    }, limits);
    const send = "eth_sendRawTransaction";
    await busy(Buffer.from(JSON.stringify([request(send, 1, ["a"]), request(send, 2, ["b"]), request("c", 3, ["c"])])));
    expect(heard).toEqual(["a begins", "b begins", "a ends", "b ends", "c begins", "c ends"]);
  });

  it("that are empty or too long are refused whole", async () => {
    expect((await ask([])).error).toEqual({ code: -32600, message: "empty batch" });
    const [only, ...others] = await ask([1, 2, 3, 4].map((id) => request("a", id)));
    expect([only.id, only.error.message, others]).toEqual([1, "batch too large", []]);
  });

  it("end with errors when their answers grow too large", async () => {
    const answers = await ask([request("a", 1), request("b", 2, ["x".repeat(300)]), request("c", 3)]);
    expect(answers.map(({ error }) => error?.code)).toEqual([undefined, -32003, -32003]);
  });

  it("stop at their deadline, and when the client has disconnected", async () => {
    const answers = await ask([request("slow", 1), request("slow", 2), request("slow", 3)]);
    expect(answers.map(({ error }) => error?.code)).toEqual([undefined, undefined, -32002]);
    const before = time;
    const batch = JSON.stringify([request("slow", 1), request("slow", 2)]);
    expect(await dispatch(Buffer.from(batch), undefined, () => time > before)).toBeUndefined();
    expect(time).toBe(before + 20_000);
  });
});
