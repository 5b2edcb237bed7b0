/** The JSON-RPC server of a signer of the bridge's multisig. */

import { invalidParameters, type Listener, RpcError, serveMethods } from "@coracle/evm";
import { type SignerStatus, STATUS_METHOD } from "../custody/client.ts";
import { parseRequest, SIGN_METHOD, type SignAnswer, type SignRequest } from "../custody/protocol.ts";
import { codeOf, messageOf } from "../errors.ts";
import { EXIT_METHODS, type ExitService } from "../exit/protocol.ts";
import { tokenGuard } from "../options/token.ts";
import { KNOWN_RULES_METHOD, ON_CHAIN_RULES } from "../rules/rules.ts";

export interface SignerService {
  status(): SignerStatus;
  sign(request: SignRequest): Promise<SignAnswer>;
}

export interface ServerOptions {
  readonly host: string;
  /** With 0, any free port. */
  readonly port: number;
  readonly token: string | undefined;
}

const LIMITS = {
  // The request for a child has its parent, with up to 200 inputs and 101 outputs.
  maxBodyBytes: 48 << 10,
  backlogBytes: 4 << 20,
  batchRequestLimit: 4,
  maxOpenConnections: 32,
  httpTimeoutMs: 120_000,
};
const METHOD_NOT_FOUND = -32601;

export const METHODS = new Map<string, (signing: SignerService, params: unknown) => object>([
  [KNOWN_RULES_METHOD, () => ON_CHAIN_RULES.names],
  [STATUS_METHOD, (signing) => signing.status()],
  [SIGN_METHOD, (signing, params) => signing.sign(requestIn(params))],
]);

/** Rejects with Node's error if the port is in use. */
export function serveSigner(signing: SignerService, { host, port, token }: ServerOptions): Promise<Listener> {
  const answer = (method: string, params: unknown) => {
    const run = METHODS.get(method);
    if (run) return run(signing, params);
    throw unknownMethod(method);
  };
  // Any host name is accepted, since sequencers use the names of their network. Without a token, a port on loopback
  // takes only its own names: a web page could otherwise reach it by a name of the page's site.
  const isLocal = token === undefined && host === "127.0.0.1";
  const access = { hosts: ["*"], ...(token !== undefined && { guard: tokenGuard("SIGNER_TOKEN", token) }) };
  return serveMethods(answer, { host, port, limits: LIMITS, ...(!isLocal && { access }) });
}

/** The port for everybody. It is apart from the sequencers', so that strangers can't use up their connections. */
export function serveExit(service: ExitService, { host, port }: Omit<ServerOptions, "token">): Promise<Listener> {
  const answer = (method: string, params: unknown) => {
    const name = (Object.keys(EXIT_METHODS) as (keyof ExitService)[]).find((each) => EXIT_METHODS[each] === method);
    if (!name) throw unknownMethod(method);
    const [first, second] = Array.isArray(params) ? params : [];
    return service[name](first, second);
  };
  const limits = { ...LIMITS, maxBodyBytes: 4 << 10, batchRequestLimit: 1, httpTimeoutMs: 30_000 };
  return serveMethods(answer, { host, port, limits, access: { hosts: ["*"] } });
}

const unknownMethod = (method: string) =>
  new RpcError(METHOD_NOT_FOUND, `the method ${method.slice(0, 100)} does not exist/is not available`);

function requestIn(params: unknown): SignRequest {
  try {
    return parseRequest(Array.isArray(params) ? params[0] : undefined);
  } catch (error) {
    throw codeOf(error) === "invalid" ? invalidParameters(messageOf(error)) : error;
  }
}
