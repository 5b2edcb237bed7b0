/** Authenticates gRPC calls. Each caller gets methods that are bound to its own permissions. */
import type { Auth, Visit } from "../auth/auth.ts";
import type { Caller } from "../auth/caller.ts";
import { calls } from "../auth/calls.ts";
import { systemCode } from "../errors.ts";
import { authenticateRequest, authenticateResponse } from "../proto/auth.ts";
import type { EtcdContext, OwnContext } from "./context.ts";
import { type Admit, type Method, type Methods, unary } from "./grpc.ts";

const AUTHENTICATE_PATH = "/etcdserverpb.Auth/Authenticate";
const WATCH_PATH = "/etcdserverpb.Watch/Watch";

export interface AuthInterceptor {
  readonly admit: Admit;
  /** All existing methods, for looking them up only, not for calling them. */
  readonly methods: Methods;
}

export function createAuthInterceptor(
  auth: Auth,
  context: OwnContext,
  methodsOf: (context: EtcdContext) => Methods,
): AuthInterceptor {
  const made = new WeakMap<Visit, Methods>();

  const methodsFor = (visit: Visit): Methods => {
    const known = made.get(visit);
    if (known !== undefined) return known;
    const { kv, administration } = visit;
    const methods = methodsOf({ ...context, kv, administration });
    made.set(visit, methods);
    return methods;
  };

  const authenticate = ({ address }: Caller): Method =>
    unary(authenticateRequest, authenticateResponse, async ({ name, password }) => {
      const token = await auth.authenticate(name, password, address);
      return { header: context.header(), token };
    });

  /**
   * Refuses each watch on the stream instead of the stream itself. That is where clients look to learn that they need a
   * new token.
   */
  const refusingWatch = (error: unknown): Method | undefined => {
    if (systemCode(error) !== "invalid-auth-token") throw error;
    const { kv, administration } = auth.nobody;
    const checkWatch = (): never => {
      throw error;
    };
    return methodsOf({ ...context, administration, kv: { ...kv, checkWatch } }).get(WATCH_PATH);
  };

  const admit: Admit = (path, caller) => {
    const rule = Object.hasOwn(calls, path) ? calls[path] : undefined;
    if (rule === undefined) return undefined;
    if (path === AUTHENTICATE_PATH) return authenticate(caller);
    const visit = auth.enter(rule, caller);
    if (!(visit instanceof Promise)) return methodsFor(visit).get(path);
    const method = visit.then((entered) => methodsFor(entered).get(path));
    return path === WATCH_PATH ? method.catch(refusingWatch) : method;
  };
  const named = [AUTHENTICATE_PATH, authenticate({ address: "", token: undefined, commonName: undefined })] as const;
  return { admit, methods: new Map([...methodsFor(auth.nobody), named]) };
}
