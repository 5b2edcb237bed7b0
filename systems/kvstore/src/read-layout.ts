/** Asks a member for the shards of its store. */
import { type Client, formatReply } from "./client/client.ts";
import { messageOf } from "./errors.ts";
import type { Layout } from "./server/cluster/layout.ts";

/** The errors of a kvstore without the setting SHARDS, and of older versions. */
const NO_SHARDS = /^ERR (This instance has cluster support disabled|unknown (sub)?command)/;

/** Undefined without shards. */
export const layoutAt = (client: Client): Promise<Layout | undefined> =>
  client.call("CLUSTER", "LAYOUT").then(
    (reply) => JSON.parse(formatReply(reply)) as Layout,
    (error: unknown) => (NO_SHARDS.test(messageOf(error)) ? undefined : Promise.reject(error)),
  );
