/** The drill's module for the service. It uses `node:http`, which takes much less CPU time than `fetch`. */
import { request } from "node:http";

interface Target {
  readonly host: string;
  readonly port: number;
  readonly signal: AbortSignal;
}

function call({ host, port, signal }: Target, method: string, key: string, body?: string): Promise<string | null> {
  return new Promise((resolve, reject) => {
    const sent = request({ host, port, method, path: `/${key}` }, (response) => {
      const chunks: Buffer[] = [];
      response.on("error", reject).on("data", (chunk) => chunks.push(chunk));
      response.on("end", () => {
        if (response.statusCode === 200) resolve(String(Buffer.concat(chunks)));
        else if (response.statusCode === 404) resolve(null);
        else reject(new Error(`status ${response.statusCode}`));
      });
    });
    signal.addEventListener("abort", () => sent.destroy(signal.reason));
    sent.on("error", reject).end(body);
  });
}

export const isLeader = async (target: Target) => (await call(target, "GET", "")) === "true";
export const read = (target: Target, key: string) => call(target, "GET", key);
export const write = (target: Target, key: string, value: string) => call(target, "PUT", key, value);
export const count = async (target: Target) => Number(await read(target, "counter"));
export const add = (target: Target) => call(target, "POST", "counter");
