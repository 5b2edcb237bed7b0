/** Authenticates gRPC calls. Each caller gets methods that are bound to its own permissions. */
import type { Auth, CallerServices } from "../auth/auth.ts";
import type { Caller } from "../auth/caller.ts";
import { requiredAccess } from "../auth/required-access.ts";
import { systemCode } from "../errors.ts";
import { authenticateRequest, authenticateResponse } from "../proto/auth.ts";
import type { EtcdContext, MemberContext } from "./context.ts";
import { type Method, type MethodResolver, type Methods, unary } from "./grpc.ts";

const AUTHENTICATE_PATH = "/etcdserverpb.Auth/Authenticate";
const WATCH_PATH = "/etcdserverpb.Watch/Watch";

export interface AuthInterceptor {
  readonly resolveMethod: MethodResolver;
  /** All existing methods, for looking them up only, not for calling them. */
  readonly methods: Methods;
}

export function createAuthInterceptor(
  auth: Auth,
  context: MemberContext,
  methodsOf: (context: EtcdContext) => Methods,
): AuthInterceptor {
  const methodsByCaller = new WeakMap<CallerServices, Methods>();

  const methodsFor = (services: CallerServices): Methods => {
    const known = methodsByCaller.get(services);
    if (known !== undefined) return known;
    const { kv, administration } = services;
    const methods = methodsOf({ ...context, kv, administration });
    methodsByCaller.set(services, methods);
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
    const { kv, administration } = auth.anonymous;
    const checkWatch = (): never => {
      throw error;
    };
    return methodsOf({ ...context, administration, kv: { ...kv, checkWatch } }).get(WATCH_PATH);
  };

  const resolveMethod: MethodResolver = (path, caller) => {
    const rule = Object.hasOwn(requiredAccess, path) ? requiredAccess[path] : undefined;
    if (rule === undefined) return undefined;
    if (path === AUTHENTICATE_PATH) return authenticate(caller);
    const services = auth.servicesFor(rule, caller);
    if (!(services instanceof Promise)) return methodsFor(services).get(path);
    const method = services.then((authorized) => methodsFor(authorized).get(path));
    return path === WATCH_PATH ? method.catch(refusingWatch) : method;
  };
  const authenticateEntry = [
    AUTHENTICATE_PATH,
    authenticate({ address: "", token: undefined, commonName: undefined }),
  ] as const;
  return { resolveMethod, methods: new Map([...methodsFor(auth.anonymous), authenticateEntry]) };
}
