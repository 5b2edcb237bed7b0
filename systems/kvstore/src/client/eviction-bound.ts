import { type Client, formatReply } from "./client.ts";

/** The size above which a server evicts keys; undefined if it never does. Not by CONFIG, which ACLs often forbid. */
export async function evictionBoundOf(client: Client): Promise<number | undefined> {
  const info = formatReply(await client.call("INFO", "memory"));
  const maxBytes = Number(/^maxmemory:(\d+)/m.exec(info)?.[1] ?? 0);
  return maxBytes > 0 && !/^maxmemory_policy:noeviction/m.test(info) ? maxBytes : undefined;
}
