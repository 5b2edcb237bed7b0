/** etcd's gRPC lock service (v3lockpb.Lock). `Lock` blocks until the caller is first in the lock's queue. */

import { lockRequest, lockResponse, unlockRequest, unlockResponse } from "../../proto/concurrency.ts";
import { noBytes } from "../../proto/fields.ts";
import { refuse } from "../../refusals.ts";
import type { EtcdContext } from "../context.ts";
import { type Service, service, unary } from "../grpc.ts";
import { joinQueue, waitUntilFirst } from "./queue.ts";

export const lockMethods = ({ kv, header }: EtcdContext): Service =>
  service("v3lockpb.Lock", {
    Lock: unary(lockRequest, lockResponse, async ({ name, lease }, _, call) => {
      const signal = call.signal();
      const entry = await joinQueue(kv, name, lease, noBytes);
      await waitUntilFirst(kv, name, entry, signal);
      // The lease may have expired during the wait, and the key with it.
      const { kvs, header: storeHeader } = await kv.range({ key: entry.key }, signal);
      if (kvs.length === 0) throw refuse("session-expired");
      return { header: header(storeHeader.revision), key: entry.key };
    }),
    Unlock: unary(unlockRequest, unlockResponse, async ({ key }) => {
      const { header: storeHeader } = await kv.deleteRange({ key });
      return { header: header(storeHeader.revision) };
    }),
  });
