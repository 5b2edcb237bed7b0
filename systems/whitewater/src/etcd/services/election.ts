/**
 * v3electionpb.Election, for clients that don't want to implement elections themselves: the server waits until the
 * caller leads.
 */
import { prefixEnd } from "../../kv/keys.ts";
import type { KeyValue, Kv } from "../../kv/types.ts";
import * as messages from "../../proto/concurrency.ts";
import { refuse } from "../../refusals.ts";
import type { EtcdContext } from "../context.ts";
import { type Service, type Streaming, service, unary } from "../grpc.ts";
import { changeIfOwner, firstInQueue, joinQueue, prefixOf, waitForEvent, waitUntilFirst } from "./queue.ts";
import { serverStream } from "./server-stream.ts";

type LeaderKey = ReturnType<typeof messages.leaderKey.decode>;

export function electionMethods(context: EtcdContext): Service {
  const { kv, header } = context;

  /** Sets the leader's value. Throws if the caller is not the leader that it claims to be. */
  async function proclaim(leader: LeaderKey | undefined, value: Uint8Array) {
    if (leader === undefined) throw refuse("no-leader-key");
    const { succeeded, header: storeHeader } = await changeIfOwner(kv, leader, value);
    if (!succeeded) throw refuse("not-election-leader");
    return { header: header(storeHeader.revision) };
  }

  return service("v3electionpb.Election", {
    Campaign: unary(messages.campaignRequest, messages.campaignResponse, async ({ name, lease, value }, _, call) => {
      const signal = call.signal();
      const entry = await joinQueue(kv, name, lease, value);
      const leader = { name, key: entry.key, rev: entry.revision, lease: entry.lease };
      if (entry.existing !== undefined && Buffer.compare(entry.existing.value, value) !== 0)
        await proclaim(leader, value);
      await waitUntilFirst(kv, name, entry, signal);
      return { header: header(entry.header.revision), leader };
    }),
    Proclaim: unary(messages.proclaimRequest, messages.proclaimResponse, ({ leader, value }) =>
      proclaim(leader, value),
    ),
    Leader: unary(messages.leaderRequest, messages.leaderResponse, async ({ name }) => {
      const { holder, header: storeHeader } = await firstInQueue(kv, name);
      if (holder === undefined) throw refuse("no-election-leader");
      return { header: header(storeHeader.revision), kv: holder };
    }),
    Observe: observe(context),
    Resign: unary(messages.resignRequest, messages.resignResponse, async ({ leader }) => {
      if (leader === undefined) throw refuse("no-leader-key");
      const { header: storeHeader } = await changeIfOwner(kv, leader);
      return { header: header(storeHeader.revision) };
    }),
  });
}

/** Reports every leader, and every value that it proclaims, in order. */
const observe = ({ kv, header, onFault }: EtcdContext): Streaming =>
  serverStream(messages.leaderRequest, messages.leaderResponse, onFault, async function* ({ name }, signal) {
    for await (const { leader, revision } of leaders(kv, name, signal))
      yield messages.leaderResponse.encode({ header: header(revision), kv: leader });
  });

/** Ends only when the signal aborts, and throws then. */
async function* leaders(
  kv: Kv,
  name: string,
  signal: AbortSignal,
): AsyncGenerator<{ leader: KeyValue; revision: number }> {
  const prefix = prefixOf(name);
  for (;;) {
    const { holder, header } = await firstInQueue(kv, name, signal);
    if (holder === undefined) {
      await waitForEvent(kv, prefix, prefixEnd(prefix), header.revision + 1, signal, ({ type }) => type === "put");
      continue;
    }
    yield { leader: holder, revision: header.revision };
    for (let from = header.revision + 1; ;) {
      const { type, kv: next } = await waitForEvent(kv, holder.key, "", from, signal, () => true);
      if (type === "delete") break;
      yield { leader: next, revision: next.modRevision };
      from = next.modRevision + 1;
    }
  }
}
