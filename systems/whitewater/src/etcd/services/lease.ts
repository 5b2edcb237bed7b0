/** etcd's gRPC service for granting, renewing and revoking leases (etcdserverpb.Lease). */
import { toClientError } from "../../kv/failure.ts";
import { mapLazily } from "../../proto/chunked.ts";
import {
  leaseGrantRequest,
  leaseGrantResponse,
  leaseKeepAliveRequest,
  leaseKeepAliveResponse,
  leaseLeasesRequest,
  leaseLeasesResponse,
  leaseRevokeRequest,
  leaseRevokeResponse,
  leaseTimeToLiveRequest,
  leaseTimeToLiveResponse,
} from "../../proto/lease.ts";
import { grpc } from "../../refusals.ts";
import type { EtcdContext } from "../context.ts";
import { refuseCall, type Service, type Streaming, service, streaming, unary, unaryLarge } from "../grpc.ts";
import { LargeResponse } from "../large-response.ts";
import { requiringLeader } from "./leader-guard.ts";

/** How many renewals of one stream may wait for the log. A client sends one per lease every few seconds. */
const MAX_PENDING = 10_000;

export function leaseMethods(context: EtcdContext): Service {
  const { kv, header } = context;
  return service("etcdserverpb.Lease", {
    LeaseGrant: unary(leaseGrantRequest, leaseGrantResponse, async (request) => {
      const { id, ttl, header: storeHeader } = await kv.leaseGrant(request);
      return { header: header(storeHeader.revision), id, ttl };
    }),
    LeaseRevoke: unary(leaseRevokeRequest, leaseRevokeResponse, async ({ id }) => {
      const storeHeader = await kv.leaseRevoke(id);
      return { header: header(storeHeader.revision) };
    }),
    LeaseKeepAlive: requiringLeader(context, keepAlive(context)),
    LeaseTimeToLive: unaryLarge(leaseTimeToLiveRequest, leaseTimeToLiveResponse, async ({ id, keys: withKeys }) => {
      const { ttl, grantedTtl, keys, header: storeHeader } = await kv.leaseTimeToLive(id, withKeys);
      const draft = { header: header(storeHeader.revision), id, ttl, grantedTtl, keys };
      if (!withKeys) return leaseTimeToLiveResponse.encode(draft);
      return LargeResponse.of(leaseTimeToLiveResponse, [draft], kv, keys.length);
    }),
    LeaseLeases: unaryLarge(leaseLeasesRequest, leaseLeasesResponse, async () => {
      const { ids, header: storeHeader } = await kv.leases();
      const draft = { header: header(storeHeader.revision), leases: mapLazily(ids, (id) => ({ id })) };
      return LargeResponse.of(leaseLeasesResponse, [draft], kv, ids.length);
    }),
  });
}

const keepAlive = ({ kv, header, onFault }: EtcdContext): Streaming =>
  streaming(leaseKeepAliveRequest, leaseKeepAliveResponse, (call) => {
    let pending = 0;
    let hasEnded = false;
    const finish = (): void => {
      if (hasEnded && pending === 0) call.end(grpc.ok, "");
    };
    const renew = async (body: Buffer): Promise<void> => {
      const { id } = leaseKeepAliveRequest.decode(body);
      const { ttl, header: storeHeader } = await kv.leaseKeepAlive(id);
      call.send(leaseKeepAliveResponse.encode({ header: header(storeHeader.revision), id, ttl }));
    };
    return {
      message(body) {
        if (pending >= MAX_PENDING) {
          call.end(grpc.exhausted, "etcdserver: too many requests");
          return;
        }
        pending++;
        renew(body)
          .catch((error: unknown) => refuseCall(call, toClientError(error), onFault))
          .finally(() => {
            pending--;
            finish();
          });
      },
      ended() {
        hasEnded = true;
        finish();
      },
      closed() {},
    };
  });
