/**
 * Protects a node that a user's browser can reach from the pages of other sites.
 *
 * With DNS rebinding, such a page uses a name of its own that points to this node. The `Host` header reveals that name.
 * Outside Kubernetes, only listed names are therefore accepted.
 *
 * In Kubernetes, an Ingress or a load balancer may give the node any name, and a page without a key sees only the
 * public chain. So any name is accepted there while none is listed. Routes that OPEN_SPENDING opens without a key
 * always require a listed name.
 */
import { requestGuard } from "@coracle/pod";
import type { FastifyInstance, FastifyRequest } from "fastify";
import { failure } from "./envelope.ts";

export interface OriginGuardSettings {
  readonly allowsAnyHost: boolean;
  readonly allowedHosts?: readonly string[] | undefined;
  readonly allowedOrigins?: readonly string[] | undefined;
}

/** Install this before the rate limits and the check of keys. */
export function installOriginGuard(
  server: FastifyInstance,
  { allowsAnyHost, allowedHosts: hosts = [], allowedOrigins: origins = [] }: OriginGuardSettings,
  now: () => number,
  /** Whether another webserver sent the request. It checked the name that the client used. */
  isChecked: (request: FastifyRequest) => boolean,
): void {
  const byName = requestGuard({ hosts, origins });
  const fallback = allowsAnyHost && hosts.length === 0 ? requestGuard({ hosts: ["*"], origins }) : byName;
  server.addHook("onRequest", async (request, reply) => {
    if (isChecked(request)) return;
    const refused = (request.routeOptions.config.isUnguarded ? byName : fallback)(request.raw);
    if (refused) return reply.status(refused.status).send(failure(refused.message, now()));
  });
}
