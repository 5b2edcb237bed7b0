/** etcd's gRPC lock service (v3lockpb.Lock). `Lock` blocks until the caller is first in the lock's queue. */

import { lockRequest, lockResponse, unlockRequest, unlockResponse } from "../../proto/concurrency.ts";
import { noBytes } from "../../proto/fields.ts";
import type { EtcdContext } from "../context.ts";
import { type Service, service, unary } from "../grpc.ts";
import { joinQueue, waitUntilFirst } from "./queue.ts";

export const lockMethods = ({ kv, header }: EtcdContext): Service =>
  service("v3lockpb.Lock", {
    Lock: unary(lockRequest, lockResponse, async ({ name, lease }, _, call) => {
      const signal = call.signal();
      const entry = await joinQueue(kv, name, lease, noBytes);
      const revision = await waitUntilFirst(kv, name, entry, signal);
      return { header: header(revision), key: entry.key };
    }),
    Unlock: unary(unlockRequest, unlockResponse, async ({ key }) => {
      const { header: storeHeader } = await kv.deleteRange({ key });
      return { header: header(storeHeader.revision) };
    }),
  });
