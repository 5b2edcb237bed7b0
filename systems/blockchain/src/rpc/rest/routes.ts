/** The routes of Bitcoin Core's REST interface (`/rest/`). The first route whose prefix matches answers. */
import type { Chain, ChainEntry } from "../../chain/types.ts";
import type { FilterIndex } from "../../indexes/types.ts";
import type { RequestClass } from "../../limits/request-classes.ts";
import type { Mempool } from "../../mempool/types.ts";
import { encodeBlock, encodeHeader } from "../../primitives/block.ts";
import { ByteWriter } from "../../primitives/bytes.ts";
import { hashText } from "../../primitives/hash.ts";
import { writeOutput } from "../../primitives/transaction.ts";
import { lazyList } from "../lazy.ts";
import { headerView } from "../views/block.ts";
import { coins } from "../views/numbers.ts";
import { scriptView } from "../views/script.ts";
import { unspentOutputs } from "./coins.ts";
import { type Content, type Format, RestRefusal } from "./content.ts";
import { blocksFrom, booleanParameter, hashIn, headerCount, storedBlock, wholeNumber } from "./request.ts";

export interface RestDependencies {
  readonly chain: Chain;
  readonly mempool: Mempool;
  readonly filters: FilterIndex | undefined;
  /** Calls a JSON-RPC method, for routes whose JSON is that method's result. */
  readonly call: (method: string, ...params: readonly unknown[]) => Promise<unknown>;
}

export interface RestRequest {
  /** What follows the prefix, without the format. */
  readonly path: string;
  readonly query: URLSearchParams;
  readonly body: Buffer;
  readonly format: Format | undefined;
}

type Route = (deps: RestDependencies, request: RestRequest) => Content | Promise<Content>;

const DEFAULT_HEADERS = "5";

export const ROUTES: readonly (readonly [prefix: string, requestClass: RequestClass, route: Route])[] = [
  ["tx/", "block", (deps, { path }) => transaction(deps, path)],
  ["block/notxdetails/", "block", (deps, { path }) => block(deps, path, 1)],
  ["block/", "block", (deps, { path }) => block(deps, path, 3)],
  ["blockpart/", "block", blockPart],
  ["spenttxouts/", "block", (deps, { path }) => spentOutputs(deps, path)],
  ["blockfilter/", "block", (deps, { path }) => blockFilter(deps, path)],
  ["blockfilterheaders/", "fixed", filterHeaders],
  ["blockhashbyheight/", "fixed", ({ chain }, { path }) => hashAt(chain, path)],
  ["headers/", "fixed", headers],
  ["chaininfo", "fixed", ({ call }) => ({ json: () => call("getblockchaininfo") })],
  ["deploymentinfo", "fixed", deployments],
  ["mempool/", "mempool", mempool],
  ["getutxos", "fixed", (deps, { path, body, format }) => unspentOutputs(deps, path, body, format)],
];

async function transaction({ call }: RestDependencies, id: string): Promise<Content> {
  hashIn(id); // Throws unless it is a hash.
  const hex = await call("getrawtransaction", id).catch(() => undefined);
  if (typeof hex !== "string") throw new RestRefusal(404, `${id} not found`);
  return { json: () => call("getrawtransaction", id, 1), bytes: () => Buffer.from(hex, "hex") };
}

async function blockBytes(chain: Chain, entry: ChainEntry, name: string): Promise<Buffer> {
  const raw = await chain.rawBlock(entry);
  const whole = raw ? undefined : await chain.block(entry);
  if (raw) return raw;
  if (whole) return encodeBlock(whole);
  throw new RestRefusal(404, `${name} not found`);
}

async function block({ chain, call }: RestDependencies, hash: string, verbosity: number): Promise<Content> {
  const bytes = await blockBytes(chain, storedBlock(chain, hash), hash);
  return { json: () => call("getblock", hash, verbosity), bytes: () => bytes };
}

/** For indexes that read single transactions and know where they are. */
async function blockPart({ chain }: RestDependencies, { path, query }: RestRequest): Promise<Content> {
  const [offset, size] = [wholeNumber(query, "offset"), wholeNumber(query, "size")];
  const bytes = await blockBytes(chain, storedBlock(chain, path), path);
  if (size === 0 || offset + size > bytes.length)
    throw new RestRefusal(400, `Bad block part offset/size ${offset}/${size} for ${path}`);
  return { bytes: () => bytes.subarray(offset, offset + size) };
}

/** The outputs that a block's transactions spend, in their order. Nothing for the coinbase. */
async function spentOutputs({ chain }: RestDependencies, hash: string): Promise<Content> {
  const entry = storedBlock(chain, hash);
  const spent = entry.height === 0 ? [[]] : await chain.spent(entry);
  // A block that never was on the active chain was not checked against the coins.
  if (!spent) throw new RestRefusal(404, `${hash} undo not available`);
  return {
    json: () =>
      lazyList(spent, (all) =>
        lazyList(all, ({ value, script }) => ({
          value: coins(value),
          scriptPubKey: scriptView(script, chain.network),
        })),
      ),
    bytes: () => {
      const writer = new ByteWriter();
      writer.list(spent, (all) => writer.list(all, (coin) => writeOutput(writer, coin)));
      return writer.take();
    },
  };
}

function hashAt(chain: Chain, text: string): Content {
  if (!/^\d{1,9}$/.test(text)) throw new RestRefusal(400, `Invalid height: ${text.slice(0, 100)}`);
  const entry = chain.at(Number(text));
  if (!entry) throw new RestRefusal(404, "Block height out of range");
  const { hash } = entry;
  return { json: () => ({ blockhash: hashText(hash) }), bytes: () => hash, hex: () => hashText(hash) };
}

/** The number is in the query, or before the hash, as in older versions of Bitcoin Core. */
function countAndHash(path: string, query: URLSearchParams): readonly [count: number, hash: string] {
  const segments = path.split("/");
  const [first = "", second] = segments;
  if (segments.length > 2) throw new RestRefusal(400, "Invalid URI format. Expected <hash>.<ext>?count=<count>");
  return second === undefined
    ? [headerCount(query.get("count") ?? DEFAULT_HEADERS), first]
    : [headerCount(first), second];
}

function headers({ chain }: RestDependencies, { path, query }: RestRequest): Content {
  const [count, hash] = countAndHash(path, query);
  const entries = blocksFrom(chain, hash, count);
  return {
    json: () => entries.map((entry) => headerView(chain, entry)),
    bytes: () => Buffer.concat(entries.map((entry) => encodeHeader(chain.header(entry)))),
  };
}

function filtersOf({ filters }: RestDependencies, kind: string): FilterIndex {
  if (kind !== "basic") throw new RestRefusal(400, `Unknown filtertype ${kind.slice(0, 100)}`);
  if (!filters) throw new RestRefusal(400, `Index is not enabled for filtertype ${kind}`);
  return filters;
}

const notIndexed = (): RestRefusal => new RestRefusal(404, "Filter not found.");

async function filterHeaders(deps: RestDependencies, { path, query }: RestRequest): Promise<Content> {
  const [kind = "", ...rest] = path.split("/");
  const [count, hash] = countAndHash(rest.join("/"), query);
  hashIn(hash); // Throws unless it is a hash.
  const index = filtersOf(deps, kind);
  await index.caughtUp();
  const rows = await index.rows(blocksFrom(deps.chain, hash, count));
  if (!rows) throw notIndexed();
  return {
    json: () => rows.map(({ header }) => hashText(header)),
    bytes: () => Buffer.concat(rows.map(({ header }) => header)),
  };
}

async function blockFilter(deps: RestDependencies, path: string): Promise<Content> {
  const [kind = "", hash = ""] = path.split("/");
  const entry = deps.chain.entry(hashIn(hash));
  const index = filtersOf(deps, kind);
  if (!entry) throw new RestRefusal(404, `${hash} not found`);
  await index.caughtUp();
  const [filter] = (await index.filters([entry])) ?? [];
  if (!filter) throw notIndexed();
  return { json: () => ({ filter: filter.toString("hex") }), bytes: () => filter };
}

function deployments({ chain, call }: RestDependencies, { path }: RestRequest): Content {
  const hash = path.replace(/^\//, "");
  if (hash && !chain.entry(hashIn(hash))) throw new RestRefusal(400, "Block not found");
  return { json: () => call("getdeploymentinfo", ...(hash ? [hash] : [])) };
}

function mempool({ call }: RestDependencies, { path, query }: RestRequest): Content {
  if (path === "info") return { json: () => call("getmempoolinfo") };
  if (path !== "contents")
    throw new RestRefusal(400, "Invalid URI format. Expected /rest/mempool/<info|contents>.json");
  const [isVerbose, withSequence] = [
    booleanParameter(query, "verbose", true),
    booleanParameter(query, "mempool_sequence", false),
  ];
  if (isVerbose && withSequence)
    throw new RestRefusal(400, 'Verbose results cannot contain mempool sequence values. (hint: set "verbose=false")');
  return { json: () => call("getrawmempool", isVerbose, withSequence) };
}
