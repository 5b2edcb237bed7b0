/** Serves the REST routes and event streams at three "mounts": `/api/v1` (public), `/api/wallet`, `/api/admin`. */
import type { FastifyInstance, FastifyReply, FastifyRequest } from "fastify";
import { BlockchainError } from "../errors.ts";
import { createSemaphores } from "../limits/request-classes.ts";
import type { Semaphore } from "../limits/semaphore.ts";
import { type Access, type ApiKeys, createKeyCheck } from "./access.ts";
import type { WebBackend } from "./backend.ts";
import { success } from "./envelope.ts";
import type { EventHub } from "./events.ts";
import { type IdempotencyStore, idempotencyKeyIn, type Task } from "./idempotency.ts";
import { addressOf } from "./limits/client-address.ts";
import { accessAt, type Mount, type Route } from "./routes/route.ts";
import { routes } from "./routes/routes.ts";
import { envelope, eventsQuery, idempotencyKey } from "./schemas.ts";
import { hijack } from "./security-headers.ts";
import type { WalletView } from "./views.ts";
import type { WalletRouter } from "./wallet-routing/router.ts";

declare module "fastify" {
  interface FastifyContextConfig {
    /** Default: `open`. */
    readonly access?: Access;
    /** Whether the route spends or mines without requiring a key. */
    readonly isUnguarded?: boolean;
  }
}

export interface ApiContext {
  readonly backend: WebBackend;
  readonly events: EventHub;
  readonly walletRouter: WalletRouter;
  readonly idempotency: IdempotencyStore;
  readonly now: () => number;
  /** Whether `/api/v1` spends and mines without a key. */
  readonly openSpending: boolean;
  readonly trustedHops: number;
}

/** Checks keys. Install this after the rate limits, so that attempts to guess a key are limited too. */
export function installKeys(server: FastifyInstance, keys: ApiKeys): void {
  const checkKey = createKeyCheck(keys);
  server.addHook("onRequest", async (request) => {
    const { access = "open" } = request.routeOptions.config;
    const key = request.headers["x-api-key"];
    // Require the key before answering 404 too, so that clients without it can't probe for routes.
    const required = request.is404 ? accessOfUnknown(request.url) : access;
    checkKey(required, Array.isArray(key) ? undefined : key);
  });
}

const accessOfUnknown = (url: string): Access =>
  url.startsWith("/api/admin/") ? "admin" : url.startsWith("/api/wallet/") ? "wallet" : "open";

export function installApi(server: FastifyInstance, context: ApiContext): void {
  for (const mount of ["v1", "wallet", "admin"] as const) {
    // Each mount has its own semaphores, so that anonymous clients can't make those with a key wait.
    const semaphores = createSemaphores();
    for (const route of routes)
      if (route.at.includes(mount)) serve(server, mount, route, semaphores.get(route.requestClass), context);
  }
  for (const mount of ["v1", "wallet", "admin"] as const) serveEvents(server, mount, context);
}

function serve(
  server: FastifyInstance,
  mount: Mount,
  route: Route,
  semaphore: Semaphore | undefined,
  context: ApiContext,
): void {
  const { backend, walletRouter, idempotency, now, openSpending, trustedHops } = context;
  const access = accessAt(mount, route, openSpending);
  const status = route.status ?? 200;
  server.route({
    method: route.method,
    url: `/api/${mount}${route.path}`,
    config: { access, isUnguarded: access === "open" && route.access === "spend" },
    schema: {
      tags: [mount === "v1" ? route.tag : `${route.tag} (${mount})`],
      summary: route.summary,
      ...(route.params && { params: route.params }),
      ...(route.query && { querystring: route.query }),
      ...(route.body && { body: route.body }),
      ...(route.isRepeatable && { headers: idempotencyKey }),
      response: { [status]: envelope(route.answer) },
      ...(access !== "open" && { security: [{ key: [] }] }),
    },
    handler: async (request, reply) => {
      const { ownerRule, isRepeatable } = route;
      const client = addressOf(request, trustedHops);
      if (ownerRule && (await walletRouter.forward(request, reply, { ownerRule, isRepeatable, client }))) return reply;
      const { params, query, body } = request;
      const withRemoteWallets = (own: readonly WalletView[]) => walletRouter.withRemoteWallets(request, own);
      const once = <T>(task: Task<T>): Promise<T> => {
        const key = idempotencyKeyIn(request.headers["idempotency-key"]);
        return idempotency.once(key === undefined ? undefined : { key, request: [route.path, params, body] }, task);
      };
      const { idOf } = walletRouter;
      const { find: effectOf } = idempotency;
      const signal = disconnectSignal(reply);
      const handle = (): unknown =>
        route.handle({ backend, params, query, body, signal, once, effectOf, idOf, withRemoteWallets });
      const data = await (semaphore ? semaphore.run(signal, handle) : handle());
      return reply.status(status).send(success(data, now()));
    },
  });
}

function serveEvents(server: FastifyInstance, mount: Mount, { events, walletRouter, trustedHops }: ApiContext): void {
  server.get(
    `/api/${mount}/events`,
    {
      // The stream never ends, so a HEAD request would never be answered.
      exposeHeadRoute: false,
      config: { access: mount === "v1" ? "open" : mount },
      schema: {
        tags: [mount === "v1" ? "Events" : `Events (${mount})`],
        summary: `New blocks and transactions${mount === "v1" ? "" : ", and the wallets' payments"}, as Server-Sent Events`,
        ...(mount !== "v1" && { querystring: eventsQuery }),
        response: { 200: { type: "string", description: "text/event-stream" } },
      },
    },
    async (request: FastifyRequest, reply: FastifyReply) => {
      const id = request.headers["last-event-id"];
      const address = walletRouter.clientOf(request) ?? addressOf(request, trustedHops);
      if (mount !== "v1" && (await walletRouter.forward(request, reply, { ownerRule: "events", client: address })))
        return;
      // Do this before `hijack`: afterwards Fastify no longer sends an error to the client.
      events.admit(address);
      hijack(reply);
      const audience = mount === "v1" ? "public" : "wallet";
      events.join(reply.raw, { address, audience, lastId: typeof id === "string" ? id : undefined });
    },
  );
}

function disconnectSignal({ raw }: FastifyReply): AbortSignal {
  const gone = new AbortController();
  raw.once("close", () => {
    if (!raw.writableFinished) gone.abort(new BlockchainError("closed", "the client has left"));
  });
  return gone.signal;
}
