/** Calls a webhook: sends an AdmissionReview in one HTTPS request, and reads one from the response. */
import { request } from "node:https";
import { isIP } from "node:net";
import { StatusError } from "../errors.ts";
import { isObject } from "../json.ts";
import { parseJsonText } from "../json-text.ts";
import type { ApiObject } from "../types.ts";

export interface Destination {
  readonly url: URL;
  /** The address to connect to, if it is not the URL's own host. */
  readonly address?: string | undefined;
  /** Certificate authorities in PEM. If absent, the machine's own are used. */
  readonly ca?: string | undefined;
  readonly timeoutMs: number;
}

const MAX_ANSWER_BYTES = 3 << 20;

/** Resolves with the review in the response. Rejects with an Error that says why there is none. */
export function callWebhook({ url, address, ca, timeoutMs }: Destination, review: ApiObject): Promise<ApiObject> {
  const body = Buffer.from(JSON.stringify(review));
  // URLs have IPv6 addresses in brackets.
  const host = url.hostname.replace(/^\[(.*)\]$/, "$1");
  const fail = (why: string) =>
    new StatusError("InternalError", `failed to call webhook: Post ${JSON.stringify(url.href)}: ${why}`);
  return new Promise((resolve, reject) => {
    const refuse = (why: string) => {
      call.destroy();
      reject(fail(why));
    };
    const call = request(
      {
        host: address ?? host,
        port: url.port || 443,
        path: `${url.pathname}${url.search}`,
        method: "POST",
        // An address is not a server name, and Node.js derives the name from the host if there is one.
        ...(isIP(host) === 0 && { servername: host }),
        headers: { host: url.host, "content-type": "application/json", "content-length": body.length },
        agent: false,
        ...(ca !== undefined && { ca }),
        signal: AbortSignal.timeout(timeoutMs),
      },
      (response) => {
        const chunks: Buffer[] = [];
        let sizeBytes = 0;
        response.on("data", (chunk: Buffer) => {
          sizeBytes += chunk.length;
          if (sizeBytes > MAX_ANSWER_BYTES) return refuse(`the answer has more than ${MAX_ANSWER_BYTES} bytes`);
          chunks.push(chunk);
        });
        response.on("error", (error) => refuse(error.message));
        response.on("end", () => {
          const bytes = Buffer.concat(chunks);
          if (response.statusCode !== 200)
            return refuse(`the server answered with ${response.statusCode}: ${bytes.toString("utf8", 0, 200)}`);
          const answer = parse(bytes);
          return answer ? resolve(answer) : refuse("the answer is not a JSON object");
        });
      },
    );
    call.on("error", (error) =>
      reject(
        fail(
          error.name === "AbortError" || error.name === "TimeoutError" ? "context deadline exceeded" : error.message,
        ),
      ),
    );
    call.end(body);
  });
}

function parse(bytes: Buffer): ApiObject | undefined {
  try {
    const value = parseJsonText(bytes);
    return isObject(value) ? (value as ApiObject) : undefined;
  } catch {
    return undefined;
  }
}
