import { MezoError, RateLimited } from "../errors.ts";
import { MAX_ANSWER_BYTES, TOO_MANY_REQUESTS, type Transport } from "./ethereum-node.ts";

export function httpTransport(url: URL): Transport {
  // fetch refuses URLs that contain a password, and shows the whole URL in its error.
  const { username, password } = url;
  const target = new URL(url);
  target.username = "";
  target.password = "";
  const login = `${decodeURIComponent(username)}:${decodeURIComponent(password)}`;
  const headers = {
    "content-type": "application/json",
    ...(username !== "" && { authorization: `Basic ${Buffer.from(login).toString("base64")}` }),
  };
  return {
    async send(body, _id, signal) {
      const response = await fetch(target, { method: "POST", headers, body, signal, redirect: "error" });
      const text = await textOf(response);
      if (response.status === TOO_MANY_REQUESTS) throw new RateLimited("HTTP status 429");
      if (response.ok || text.startsWith("{")) return JSON.parse(text) as unknown;
      throw new MezoError("unreachable", `HTTP status ${response.status}`);
    },
    close() {},
  };
}

async function textOf(response: Response): Promise<string> {
  const chunks: Uint8Array[] = [];
  let size = 0;
  for await (const chunk of response.body ?? []) {
    size += chunk.length;
    if (size > MAX_ANSWER_BYTES) throw new MezoError("invalid", `an answer of more than ${MAX_ANSWER_BYTES} bytes`);
    chunks.push(chunk);
  }
  return Buffer.concat(chunks).toString("utf8");
}
