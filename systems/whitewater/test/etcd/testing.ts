/**
 * Runs a cluster of one member that serves etcd's clients. The gRPC client here has a codec of its own, so that our
 * codec is not tested against itself.
 */

import { mkdtemp, rm } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { checkServerIdentity } from "node:tls";
import { fileURLToPath } from "node:url";
import { openRaft } from "@coracle/raft";
import { Client, type ClientDuplexStream, credentials, Metadata, type ServiceError } from "@grpc/grpc-js";
import { loadSync } from "@grpc/proto-loader";
import { type AuthOptions, createAuth } from "../../src/auth/auth.ts";
import { type ServeEtcdOptions, serveEtcd } from "../../src/etcd/serve.ts";
import { createKv, type KvOptions } from "../../src/kv/kv.ts";
import { createStore } from "../../src/store/store.ts";

export interface RunningServer {
  readonly port: number;
  readonly kv: ReturnType<typeof createKv>;
  readonly auth: ReturnType<typeof createAuth>;
  readonly store: ReturnType<typeof createStore>;
  readonly raft: Awaited<ReturnType<typeof openRaft>>;
  /** Connects with its first call, without TLS. `stop` closes it. */
  readonly client: RawClient;
  stop(): Promise<void>;
}

type Overrides = Partial<
  Pick<
    ServeEtcdOptions,
    | "maxRequestBytes"
    | "maxWatches"
    | "limits"
    | "progressIntervalMs"
    | "tls"
    | "guard"
    | "clientCertAuth"
    | "isTrusted"
  >
> &
  Partial<Pick<KvOptions, "quotaBytes" | "memory" | "nowMs">> &
  Partial<Pick<AuthOptions, "tokens" | "tokenTtlMs" | "checkMembers" | "wait">>;

export async function startServer(overrides: Overrides = {}): Promise<RunningServer> {
  const dir = await mkdtemp(join(tmpdir(), "whitewater-etcd-"));
  const store = createStore();
  const id = "00000000000000a1";
  const raft = await openRaft({
    id,
    clusterId: "00000000000000c1",
    dir,
    stateMachine: store,
    bootstrap: [{ id, name: "whitewater-0", address: "127.0.0.1:1" }],
    timing: { electionMs: 100, heartbeatMs: 50, tickMs: 10 },
  });
  await raft.start();
  const kv = createKv({ raft, store, ...overrides });
  const faults: unknown[] = [];
  const onFault = (error: unknown): void => {
    faults.push(error);
  };
  const auth = createAuth({ kv, store, raft, bcryptCost: 4, ...overrides });
  const server = await serveEtcd({ kv, auth, raft, host: "127.0.0.1", port: 0, onFault, ...overrides });
  const client = new RawClient(server.port);
  return {
    port: server.port,
    client,
    kv,
    auth,
    store,
    raft,
    async stop() {
      client.close();
      await server.stop(100);
      await auth.stop();
      kv.stop();
      await raft.stop();
      await rm(dir, { recursive: true, force: true });
      if (faults.length > 0) throw faults[0];
    },
  };
}

const protoDir = fileURLToPath(new URL("../../proto", import.meta.url));
const definitions = loadSync(["rpc.proto", "lock.proto", "election.proto"], {
  includeDirs: [protoDir],
  longs: String,
  bytes: Buffer,
  defaults: true,
  oneofs: false,
  enums: Number,
});

interface Definition {
  readonly path: string;
  readonly requestSerialize: (value: object) => Buffer;
  readonly responseDeserialize: (bytes: Buffer) => unknown;
}

function method(path: string): Definition {
  const [service = "", name = ""] = path.split("/");
  const full = { Lock: "v3lockpb.Lock", Election: "v3electionpb.Election" }[service] ?? `etcdserverpb.${service}`;
  const found = (definitions[full] as unknown as Record<string, Definition>)[name];
  if (found === undefined) throw new TypeError(`no method ${path}`);
  return found;
}

/** An answer or a refusal, in a form that can be compared between servers. */
export type Outcome = { readonly ok: unknown } | { readonly code: number; readonly message: string };

/** Sends a token as etcd's clients do. */
export function metadataOf(token: string | undefined): Metadata {
  const metadata = new Metadata();
  if (token !== undefined) metadata.set("token", token);
  return metadata;
}

/** The paths of all methods of `rpc.proto`. */
export const servicePaths = Object.entries(definitions).flatMap(([name, definition]) =>
  Object.values(definition as unknown as Record<string, Partial<Definition>>).flatMap(({ path }) =>
    typeof path === "string" && path.startsWith(`/${name}/`) ? [path] : [],
  ),
);

export class RawClient {
  readonly #client: Client;

  /** With `ca`, connects by TLS. */
  constructor(port: number, ca?: Buffer) {
    const verify = { checkServerIdentity: (_, peer) => checkServerIdentity("127.0.0.1", peer) };
    const secured = ca === undefined ? credentials.createInsecure() : credentials.createSsl(ca, null, null, verify);
    this.#client = new Client(`127.0.0.1:${port}`, secured, {
      // grpc-js would send the IP address as the server name, which Node.js 26 refuses.
      ...(ca && { "grpc.ssl_target_name_override": "localhost" }),
      "grpc.max_receive_message_length": -1,
      "grpc.max_send_message_length": -1,
      // Otherwise all clients of one server share a connection.
      "grpc.use_local_subchannel_pool": 1,
    });
  }

  call(path: string, request: object, token?: string): Promise<Outcome> {
    return this.begin(path, request, token).outcome;
  }

  /** Begins a call that can be cancelled. */
  begin(path: string, request: object, token?: string): { readonly outcome: Promise<Outcome>; cancel(): void } {
    const { requestSerialize, responseDeserialize, path: full } = method(path);
    let cancel = (): void => {};
    const outcome = new Promise<Outcome>((resolve) => {
      const said = metadataOf(token);
      const made = this.#client.makeUnaryRequest(
        full,
        requestSerialize,
        responseDeserialize,
        request,
        said,
        (error, answer) => resolve(error === null ? { ok: answer } : { code: error.code, message: error.details }),
      );
      cancel = () => made.cancel();
    });
    return { outcome, cancel: () => cancel() };
  }

  async answer<T>(path: string, request: object, token?: string): Promise<T> {
    const outcome = await this.call(path, request, token);
    if ("ok" in outcome) return outcome.ok as T;
    throw new TypeError(`${path}: ${outcome.message}`);
  }

  /** Opens a stream with a token, or with any metadata. */
  stream(path: string, said?: string | Metadata): ClientDuplexStream<object, unknown> {
    const { requestSerialize, responseDeserialize, path: full } = method(path);
    const metadata = said instanceof Metadata ? said : metadataOf(said);
    const stream = this.#client.makeBidiStreamRequest(full, requestSerialize, responseDeserialize, metadata);
    stream.on("error", (_error: ServiceError) => undefined);
    return stream;
  }

  close(): void {
    this.#client.close();
  }
}
