/** Requests to the servers behind APIServices. They trust this server's certificate to name the user. */
import type { ClientRequest, IncomingMessage, OutgoingHttpHeaders } from "node:http";
import { request as httpsRequest } from "node:https";
import type { Registry } from "../../machinery/types.ts";
import type { RemoteApi } from "../context.ts";
import type { Pki } from "../pki/pki.ts";
import { serviceTarget, type Target, unreachable } from "../pods/service-target.ts";

interface Request {
  readonly method: string | undefined;
  readonly path: string;
  readonly headers: OutgoingHttpHeaders;
  readonly signal: AbortSignal;
  readonly body?: IncomingMessage;
}

export class AggregatedApiClient {
  readonly #registry: Registry;
  readonly #certificate: Pki["frontProxy"];

  constructor(registry: Registry, { frontProxy }: Pki) {
    this.#registry = registry;
    this.#certificate = frontProxy;
  }

  /** Throws ServiceUnavailable if the Service has no pod that is ready. */
  targetOf({ spec }: RemoteApi): Target {
    const { name, namespace, port } = spec.service;
    return serviceTarget(this.#registry, namespace, { name, port: String(port) });
  }

  /** The caller must end the request. */
  open({ spec }: RemoteApi, target: Target, { headers, ...request }: Omit<Request, "body">): ClientRequest {
    const { name, namespace } = spec.service;
    const { caBundle, insecureSkipTLSVerify = false } = spec;
    const servername = `${name}.${namespace}.svc`;
    return httpsRequest({
      ...target,
      ...request,
      servername,
      headers: { ...headers, host: servername },
      cert: this.#certificate.certificatePem,
      key: this.#certificate.keyPem,
      rejectUnauthorized: !insecureSkipTLSVerify,
      ...(caBundle && { ca: Buffer.from(caBundle, "base64").toString("utf8") }),
      agent: false,
    });
  }

  /** Resolves with the response once its headers are there. Rejects with ServiceUnavailable. */
  async request(api: RemoteApi, { body, ...request }: Request): Promise<IncomingMessage> {
    const target = this.targetOf(api);
    return new Promise((resolve, reject) => {
      const outgoing = this.open(api, target, request);
      outgoing.on("response", resolve);
      outgoing.on("error", (error) => reject(unreachable(error, target)));
      if (body) body.pipe(outgoing);
      else outgoing.end();
    });
  }
}
