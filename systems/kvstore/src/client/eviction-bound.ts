import type { Client } from "./client.ts";

/** The size above which a server evicts keys; undefined if it never does. */
export async function evictionBoundOf(client: Client): Promise<number | undefined> {
  const [bound, policy] = (await client.callAll([
    ["CONFIG", "GET", "maxmemory"],
    ["CONFIG", "GET", "maxmemory-policy"],
  ])) as (readonly Buffer[])[];
  const maxBytes = Number(bound?.[1] ?? 0);
  return maxBytes > 0 && String(policy?.[1]) !== "noeviction" ? maxBytes : undefined;
}
