/**
 * Bitcoin Core's REST interface: what everybody may read of the chain and the mempool, as JSON, hexadecimal or bytes.
 * Indexes such as that of electrs read blocks by it. Nothing here changes anything or shows a wallet, so there is no
 * password.
 */
import { BlockchainError } from "../../errors.ts";
import { createSemaphores } from "../../limits/request-classes.ts";
import type { RpcContext } from "../context.ts";
import type { Invoke } from "../method.ts";
import { type ResponseOptions, ResponseWriter } from "../response-writer.ts";
import { RestRefusal, type RestReply, replyIn, splitFormat } from "./content.ts";
import { ROUTES } from "./routes.ts";

export const REST_PATH = "/rest/";

/** Answers a request to this path with its query. */
export type Rest = (url: string, body: Buffer, signal: AbortSignal, options?: ResponseOptions) => Promise<RestReply>;

export function createRest(parts: Pick<RpcContext, "chain" | "mempool" | "filters">, invoke: Invoke): Rest {
  const semaphores = createSemaphores();
  return async (url, body, signal, options) => {
    const call = (method: string, ...params: readonly unknown[]): Promise<unknown> =>
      invoke(method, params, { signal, wallet: undefined });
    try {
      const [fullPath, query] = readUrl(url);
      const [path, format] = splitFormat(fullPath);
      const [prefix, requestClass, route] = ROUTES.find(([each]) => path.startsWith(each)) ?? [];
      if (prefix === undefined || !requestClass || !route) return { status: 404, type: "text/plain", body: "" };
      const request = { path: path.slice(prefix.length), query, body, format };
      const reply = async (): Promise<RestReply> =>
        replyIn(format, await route({ ...parts, call }, request), new ResponseWriter(signal, options));
      return await (semaphores.get(requestClass)?.run(signal, reply) ?? reply());
    } catch (error) {
      if (!(error instanceof BlockchainError)) throw error;
      const status = error instanceof RestRefusal ? error.status : 500;
      return { status, type: "text/plain", body: `${error.message}\r\n` };
    }
  };
}

function readUrl(url: string): readonly [path: string, query: URLSearchParams] {
  const at = url.indexOf("?");
  const [path, query] = at < 0 ? [url, ""] : [url.slice(0, at), url.slice(at + 1)];
  try {
    decodeURIComponent(url);
  } catch {
    throw new RestRefusal(400, "URI parsing failed, it likely contained RFC 3986 invalid characters");
  }
  return [path.slice(REST_PATH.length), new URLSearchParams(query)];
}
