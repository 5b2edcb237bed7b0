import assert from "node:assert/strict";

export type Rpc = <T = unknown>(method: string, ...params: unknown[]) => Promise<T>;

/** A client that rejects if the answer is an error. */
export const jsonRpc =
  (url: string, headers: Readonly<Record<string, string>> = {}): Rpc =>
  async <T>(method: string, ...params: unknown[]) => {
    const response = await fetch(url, {
      method: "POST",
      headers: { "content-type": "application/json", connection: "close", ...headers },
      body: JSON.stringify({ jsonrpc: "2.0", id: 1, method, params }),
    });
    const { result, error } = (await response.json()) as { result: T; error?: unknown };
    assert(!error, `${method} has failed: ${JSON.stringify(error)}`);
    return result;
  };

/** Only these fields of an answer, since later releases may add others. Each of them must be there. */
export function pick(answer: unknown, ...names: string[]): Record<string, unknown> {
  const fields = names.map((name) => [name, (answer as Record<string, unknown> | null)?.[name]] as const);
  for (const [name, value] of fields) assert(value !== undefined, `${JSON.stringify(answer)} has no ${name}.`);
  return Object.fromEntries(fields);
}
