/** The HTTP routes that get, put and delete keys. */

import { isUtf8 } from "node:buffer";
import { WhitewaterError } from "../errors.ts";
import { bytesOfKey, keyOf, prefixEnd } from "../kv/keys.ts";
import { whilePinned } from "../kv/revision-pins.ts";
import { rowsOf } from "../kv/rows.ts";
import type { Compare, KeyValue, Kv } from "../kv/types.ts";
import type { RangeResult } from "../store/results.ts";
import { nextTurn } from "../store/steps.ts";
import {
  badRequest,
  decodeBase64,
  flag,
  keyInPath,
  keyInQuery,
  type RouteRequest,
  refuseUnknownParameters,
  wholeNumber,
} from "./call.ts";
import { json, type RouteResponse } from "./response.ts";
import { grouped } from "./row-groups.ts";

const RANGE_PARAMETERS = ["prefix", "end", "encoding"] as const;
const GET_PARAMETERS = [...RANGE_PARAMETERS, "limit", "revision", "keys", "count", "stale", "raw", "redirect"] as const;
const PUT_PARAMETERS = ["encoding", "if-revision", "lease", "redirect"] as const;
const DELETE_PARAMETERS = [...RANGE_PARAMETERS, "all", "if-revision", "redirect"] as const;
const DEFAULT_LIMIT = 1000;

type Encoding = "text" | "base64";

function encodingOf({ query }: RouteRequest): Encoding {
  const text = query.get("encoding") ?? "text";
  if (text === "text" || text === "base64") return text;
  throw badRequest(`?encoding is text or base64, not "${text}".`);
}

interface Range {
  readonly key: string;
  readonly rangeEnd: string;
}

/** The requested range: one key, or several with `?prefix` or `?end`. */
function rangeOf(call: RouteRequest): Range & { readonly isMany: boolean } {
  const isBase64 = encodingOf(call) === "base64";
  const key = keyInPath(call.rest, isBase64);
  const end = call.query.get("end");
  const isPrefix = flag(call.query, "prefix");
  if (isPrefix && end !== null) throw badRequest("Either ?prefix or ?end, not both.");
  if (!isPrefix && end === null && key === "") throw badRequest("The path names no key. All of them: /v1/kv/?prefix");
  const rangeEnd = isPrefix
    ? prefixEnd(key)
    : end === null
      ? ""
      : isBase64
        ? keyOf(decodeBase64(end, "?end"))
        : keyInQuery(call, "end");
  // No key is empty, so the whole range begins at the zero byte.
  return { key: key === "" ? "\0" : key, rangeEnd, isMany: isPrefix || end !== null };
}

export async function getKey(kv: Kv, call: RouteRequest): Promise<RouteResponse> {
  const { query, signal } = call;
  refuseUnknownParameters(query, GET_PARAMETERS);
  const { key, rangeEnd, isMany } = rangeOf(call);
  if (flag(query, "raw") && (isMany || flag(query, "keys") || flag(query, "count")))
    throw badRequest("?raw returns one key's value, so it takes no ?prefix, ?end, ?keys or ?count.");
  const limit = wholeNumber(query, "limit") ?? DEFAULT_LIMIT;
  const result = await kv.range(
    {
      key,
      rangeEnd,
      limit: isMany ? limit : 0,
      revision: wholeNumber(query, "revision") ?? 0,
      keysOnly: flag(query, "keys"),
      countOnly: flag(query, "count"),
      serializable: flag(query, "stale"),
    },
    signal,
  );
  const { kvs, header } = result;
  if (isMany || flag(query, "count"))
    return {
      status: 200,
      headers: { "content-type": "application/json" },
      stream: whilePinned(kv.pinRevisions, listJson(result, encodingOf(call))),
    };
  const [found] = kvs;
  if (!found) throw new WhitewaterError("not-found", `There is no key ${printable(key)}.`);
  if (flag(query, "raw"))
    return { status: 200, headers: { "x-whitewater-revision": String(found.modRevision) }, body: found.value };
  return json({ revision: header.revision, ...keyValueJson(found, encodingOf(call)) });
}

async function* listJson(result: RangeResult, encoding: Encoding): AsyncGenerator<Uint8Array, void, void> {
  const { header, count, more } = result;
  // Cuts off the closing `]}`, so that the list can be continued.
  let text = JSON.stringify({ revision: header.revision, count, more, kvs: [] }).slice(0, -2);
  let comma = "";
  for (const group of grouped(rowsOf(result), (row) => row)) {
    if (comma !== "") {
      yield Buffer.from(text);
      text = "";
      await nextTurn();
    }
    text += comma + JSON.stringify(group.map((row) => keyValueJson(row, encoding))).slice(1, -1);
    comma = ",";
  }
  yield Buffer.from(`${text}]}\n`);
}

/** Ids have 64 bits, which a number can't hold. 0 stands for no lease. */
function leaseIdOf({ query }: RouteRequest): bigint {
  const text = query.get("lease") ?? "0";
  const id = /^-?\d{1,19}$/.test(text) ? BigInt(text) : undefined;
  if (id !== undefined && id === BigInt.asIntN(64, id)) return id;
  throw badRequest(`?lease is a decimal id of 64 bits, not "${text}".`);
}

export async function putKey(kv: Kv, call: RouteRequest): Promise<RouteResponse> {
  refuseUnknownParameters(call.query, PUT_PARAMETERS);
  const isBase64 = encodingOf(call) === "base64";
  const key = keyInPath(call.rest, isBase64);
  if (key === "") throw badRequest("The path names no key.");
  const body = await call.body();
  const value = isBase64 ? decodeBase64(body.toString("latin1"), "The body") : body;
  const requestPut = { key, value, lease: leaseIdOf(call) };
  const ifRevision = wholeNumber(call.query, "if-revision");
  if (ifRevision === undefined) return json({ revision: (await kv.put(requestPut, call.signal)).header.revision });
  return writeIfUnchanged(kv, call, key, ifRevision, { requestPut });
}

export async function deleteKey(kv: Kv, call: RouteRequest): Promise<RouteResponse> {
  refuseUnknownParameters(call.query, DELETE_PARAMETERS);
  const { key, rangeEnd, isMany } = rangeOf(call);
  const ifRevision = wholeNumber(call.query, "if-revision");
  // An unset variable gives an empty prefix, and so does "." once the client has normalized the path.
  if (
    keyInPath(call.rest, encodingOf(call) === "base64") === "" &&
    flag(call.query, "prefix") &&
    !flag(call.query, "all")
  )
    throw badRequest("The prefix is empty. Nothing was deleted. To delete every key: DELETE /v1/kv/?prefix&all");
  if (ifRevision !== undefined && isMany) throw badRequest("?if-revision takes one key, not a range.");
  if (ifRevision !== undefined) return writeIfUnchanged(kv, call, key, ifRevision, { requestDeleteRange: { key } });
  const { header, deleted } = await kv.deleteRange({ key, rangeEnd }, call.signal);
  return json({ revision: header.revision, deleted });
}

type Op = { readonly requestPut: object } | { readonly requestDeleteRange: object };

/** The condition that the key's last change was at this revision: etcd's target MOD (2) and result EQUAL (0). */
const unchangedSince = (key: string, modRevision: number): Partial<Compare> => ({
  key,
  target: 2,
  result: 0,
  modRevision,
});

async function writeIfUnchanged(
  kv: Kv,
  call: RouteRequest,
  key: string,
  revision: number,
  op: Op,
): Promise<RouteResponse> {
  const request = {
    compare: [unchangedSince(key, revision)],
    success: [op],
    failure: [{ requestRange: { key, keysOnly: true } }],
  };
  const { succeeded, header, responses } = await kv.txn(request, call.signal);
  if (!succeeded) throw conflict(key, revision, responses[0]?.responseRange?.kvs[0]?.modRevision ?? 0);
  const deleted = responses[0]?.responseDeleteRange?.deleted;
  return json({ revision: header.revision, ...(deleted !== undefined && { deleted }) });
}

const conflict = (key: string, wanted: number, actual: number): WhitewaterError =>
  new WhitewaterError(
    "conflict",
    `${printable(key)} ${actual === 0 ? "does not exist" : `was changed at revision ${actual}`}, not at ${wanted}. Nothing was written.`,
  );

const printable = (key: string): string => JSON.stringify(bytesOfKey(key).toString());

/** Shows key and value as text if both are valid UTF-8, and otherwise in base64, marked as such. */
export function keyValueJson({ key, value, lease, ...rest }: KeyValue, encoding: Encoding): object {
  // Copy field by field, because the store keeps further fields for itself.
  const { createRevision, modRevision, version } = rest;
  const bytes = bytesOfKey(key);
  const isText = encoding === "text" && isUtf8(bytes) && isUtf8(value);
  const encode = (part: Uint8Array): string => Buffer.from(part).toString(isText ? "utf8" : "base64");
  return {
    key: encode(bytes),
    value: encode(value),
    createRevision,
    modRevision,
    version,
    ...(lease !== 0n && { lease: String(lease) }),
    ...(!isText && { encoding: "base64" }),
  };
}
