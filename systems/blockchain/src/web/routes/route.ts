/** The definition of one REST route. It serves requests, validates them, and generates the OpenAPI document. */

import type { RequestClass } from "../../limits/request-classes.ts";
import type { Access } from "../access.ts";
import type { WebBackend } from "../backend.ts";
import type { RequestEffect, Task } from "../idempotency.ts";
import type { JsonSchema } from "../schemas.ts";
import type { Page, WalletView } from "../views.ts";
import type { OwnerRule } from "../wallet-routing/rules.ts";

/** Where a route is served: `/api/v1`, `/api/admin` (admin key) or `/api/wallet` (wallet or admin key). */
export type Mount = "v1" | "admin" | "wallet";

export interface Call<P = unknown, Q = unknown, B = unknown> {
  readonly backend: WebBackend;
  readonly params: P;
  readonly query: Q;
  readonly body: B;
  /** Aborted when the client disconnects. */
  readonly signal: AbortSignal;
  /** Carries out what must not happen twice when the client repeats its request; see idempotency.ts. */
  once<T>(task: Task<T>): Promise<T>;
  /** The wallet or payment that an earlier request with this key has created. */
  effectOf(idempotencyKey: string): RequestEffect | undefined;
  /** The id by which clients address a wallet of this node. */
  idOf(name: string): string;
  /** Adds the wallets that other webservers keep. */
  withRemoteWallets(own: readonly WalletView[]): Promise<readonly WalletView[]>;
}

export interface Route {
  readonly method: "GET" | "POST" | "PUT";
  /** The path below the mount, with parameters as `:name`. */
  readonly path: string;
  readonly at: readonly Mount[];
  /**
   * Applies only to `/api/v1`; the other mounts always require their keys. `spend` requires a key unless OPEN_SPENDING
   * is set.
   */
  readonly access: "open" | "spend";
  readonly requestClass: RequestClass;
  readonly tag: string;
  readonly summary: string;
  readonly params?: JsonSchema;
  readonly query?: JsonSchema;
  readonly body?: JsonSchema;
  /** The schema of the answer's `data`. */
  readonly answer: JsonSchema;
  /** Default: 200. */
  readonly status?: number;
  /** Which wallet the request is about. The webserver that keeps it answers. Undefined if it is about none. */
  readonly ownerRule?: OwnerRule | undefined;
  /** Whether clients may repeat the request under the same `Idempotency-Key`. Its handler must then use `once`. */
  readonly isRepeatable?: boolean;
  readonly handle: (call: Call) => unknown;
}

/** Gives the handler its types. The schemas have already checked the data. */
export const route = <P = unknown, Q = unknown, B = unknown>(
  row: Omit<Route, "handle"> & { readonly handle: (call: Call<P, Q, B>) => unknown },
): Route => row as Route;

/** The role that a route requires at a mount. */
export function accessAt(mount: Mount, { access }: Route, openSpending: boolean): Access {
  if (mount !== "v1") return mount;
  return access === "spend" && !openSpending ? "wallet" : "open";
}

export function pageOf<T>(
  all: readonly T[],
  { page, limit }: { readonly page: number; readonly limit: number },
): Page<T> {
  return { items: all.slice((page - 1) * limit, page * limit), page, limit, total: all.length };
}
