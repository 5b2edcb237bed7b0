/** JSON-RPC methods that control the node itself. */
import { getHeapStatistics } from "node:v8";
import { residentBytes } from "@coracle/base";
import { formatAddress, parseAddress } from "../../address/address.ts";
import { scriptOf } from "../../address/scripts.ts";
import { messageOf } from "../../errors.ts";
import { type RpcContext, type RpcMethod, rpc } from "../context.ts";
import { RpcError } from "../errors.ts";
import { optional, param, withDefault } from "../method.ts";
import { addressView } from "../views/script.ts";

function validate({ chain }: RpcContext, address: string): object {
  try {
    const destination = parseAddress(address, chain.network);
    const script = scriptOf(destination);
    return {
      isvalid: true,
      address: formatAddress(destination, chain.network),
      scriptPubKey: script.toString("hex"),
      ...addressView(script, destination),
    };
  } catch (error) {
    return { isvalid: false, error_locations: [], error: messageOf(error) };
  }
}

function memory(mode: string): object {
  if (mode === "mallocinfo") throw new RpcError("invalidParameter", "mallocinfo mode not available");
  if (mode !== "stats") throw new RpcError("invalidParameter", `unknown mode ${mode.slice(0, 100)}`);
  const { total_heap_size: heapBytes, used_heap_size: used } = getHeapStatistics();
  return {
    locked: { used, free: heapBytes - used, total: residentBytes(), locked: 0, chunks_used: 0, chunks_free: 0 },
  };
}

/** Ten parameters that take anything. Null is a value here, unlike for `optional`. */
const anything = Object.fromEntries(
  Array.from({ length: 10 }, (_, index) => [`arg${index}`, { ...param.json("anything"), isOptional: true }]),
);

/** Returns the parameters up to the last one that was given. */
function echo(values: Readonly<Record<string, unknown>>): readonly unknown[] {
  const all = Object.values(values);
  return all.slice(0, all.findLastIndex((value) => value !== undefined) + 1).map((value) => value ?? null);
}

const HIDDEN = "Hidden";

const GENERATE_IS_GONE =
  "generate\n\nhas been replaced by the -generate cli option. Refer to -help for more information.\n";

/** `methods` returns the complete table, these methods included. It is called only when a method runs. */
export const controlMethods = (methods: () => readonly RpcMethod[]): readonly RpcMethod[] => [
  rpc(
    "help",
    "Control",
    "lists the methods, or explains one",
    { command: optional(param.string("only this method")) },
    (_, { command }) => (command === undefined ? listing(methods()) : page(methods(), command)),
  ),
  rpc(
    "uptime",
    "Control",
    "seconds since the start",
    {},
    (context) => Math.floor(context.now() / 1000) - Math.floor(context.startedAtMs / 1000),
  ),
  rpc(
    "getmemoryinfo",
    "Control",
    "memory of this process",
    { mode: withDefault(param.string("stats"), "stats") },
    (_, { mode }) => memory(mode),
  ),
  rpc("getrpcinfo", "Control", "the RPC calls in progress", {}, ({ calls }) => ({
    active_commands: [...calls].map(({ method, startedMs }) => ({
      method,
      duration: Math.round((performance.now() - startedMs) * 1000),
    })),
    // The log goes to standard output.
    logpath: "",
  })),
  rpc("stop", "Control", "stops this node", { wait: optional(param.integer("ignored")) }, (context) => {
    context.stop();
    return "Coracle blockchain stopping";
  }),
  rpc(
    "setmocktime",
    HIDDEN,
    "sets the clock (regtest)",
    { timestamp: param.integer("seconds; 0: the real time") },
    ({ setMockTime }, { timestamp }) => {
      if (setMockTime === undefined)
        throw new RpcError("misc", "setmocktime is for regression testing (-regtest mode) only");
      if (timestamp < 0) throw new RpcError("invalidParameter", `Mocktime cannot be negative: ${timestamp}.`);
      setMockTime(timestamp === 0 ? undefined : timestamp);
      return null;
    },
  ),
  rpc("getzmqnotifications", "Zmq", "the active ZeroMQ notifications", {}, ({ notifier }) =>
    notifier.notifications.map(({ topic, address, highWaterMark }) => ({
      type: `pub${topic}`,
      address,
      hwm: highWaterMark,
    })),
  ),
  rpc(
    "syncwithvalidationinterfacequeue",
    HIDDEN,
    "waits until wallets and indexes know of all that happened before the call",
    {},
    async ({ filters }) => {
      // Wallets and mempool follow the chain at once. Only the block filters come later.
      await filters?.caughtUp();
      return null;
    },
  ),
  rpc("generate", HIDDEN, GENERATE_IS_GONE, { ...anything }, () => {
    throw new RpcError("methodNotFound", GENERATE_IS_GONE);
  }),
  ...(["echo", "echojson"] as const).map((name) =>
    rpc(name, HIDDEN, "returns what it is given", anything, (_, values) => echo(values)),
  ),
  // Only some builds of Bitcoin Core send it through another process.
  rpc("echoipc", HIDDEN, "returns its argument", { arg: param.string("text") }, (_, { arg }) => arg),
  rpc(
    "validateaddress",
    "Util",
    "whether an address is valid, and its script",
    { address: param.string("address") },
    (context, { address }) => validate(context, address),
  ),
];

function listing(methods: readonly RpcMethod[]): string {
  const categories = [...new Set(methods.map(({ category }) => category))].filter((name) => name !== HIDDEN).sort();
  return categories
    .map((category) => {
      const lines = methods.filter((method) => method.category === category).map(usage);
      return [`== ${category} ==`, ...lines.sort()].join("\n");
    })
    .join("\n\n");
}

const usage = ({ name, parameters }: RpcMethod): string =>
  [name, ...Object.entries(parameters).map(([key, { isOptional }]) => (isOptional ? `( ${key} )` : key))].join(" ");

function page(methods: readonly RpcMethod[], name: string): string {
  const method = methods.find((each) => each.name === name);
  if (method === undefined) return `help: unknown command: ${name}`;
  if (method.help === GENERATE_IS_GONE) return method.help;
  const lines = Object.entries(method.parameters).map(
    ([key, { help, isOptional }]) => `  ${key}${isOptional ? " (optional)" : ""}: ${help}`,
  );
  return [usage(method), "", method.help, ...lines].join("\n");
}
