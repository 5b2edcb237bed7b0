/** An import that has begun, with one stream whose positions count the batches. */
import type { Target } from "../../src/client/client.ts";
import { type ImportClient, type ImportCommand, openImportClients } from "../../src/migration/import-client.ts";

export const ID = "copy-1";

export const commandsOf = (...lines: readonly string[]): ImportCommand[] =>
  lines.map((line) => ({ database: 0, words: line.split(" ") }));

/** Replies with text in place of bytes, and of errors. */
export function plain(reply: unknown): unknown {
  if (reply instanceof Uint8Array) return Buffer.from(reply).toString("latin1");
  if (Array.isArray(reply)) return reply.map(plain);
  const { text, message } = (reply ?? {}) as { text?: string; message?: string };
  return text ?? message ?? reply;
}

export async function beginImport(target: Target, id = ID) {
  const [client] = (await openImportClients(target, { retryMs: 30_000 })) as [ImportClient];
  await client.begin(id, { source: "a test" });
  let from = "";
  const applyAll = async (commands: readonly ImportCommand[]): Promise<void> => {
    const to = String(Number(from) + 1);
    await client.apply(id, { stream: "s", from, to, commands });
    from = to;
  };
  return {
    client,
    applyAll,
    apply: (...lines: readonly string[]) => applyAll(commandsOf(...lines)),
    read: async (...lines: readonly string[]) => plain(await client.read(lines.map((line) => line.split(" ")))),
    [Symbol.asyncDispose]: () => client[Symbol.asyncDispose](),
  };
}
