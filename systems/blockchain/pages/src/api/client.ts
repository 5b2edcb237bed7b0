/** Calls the node's REST API from a browser. */

/** The API's error message. `retryAfterSeconds` is set if the API says when to try again. */
export class ApiError extends Error {
  override readonly name = "ApiError";
  readonly status: number;
  readonly retryAfterSeconds: number | undefined;

  constructor(status: number, message: string, retryAfterSeconds?: number) {
    super(message);
    this.status = status;
    this.retryAfterSeconds = retryAfterSeconds;
  }
}

const BROKEN = "The connection broke before the node answered.";
const UNSURE = `${BROKEN} What you asked for may have been done: look before you try again.`;
const REPEATABLE = `${BROKEN} Try again: it is not done twice.`;

/** Whether something that was asked for may have been done, although no answer says so. */
export const isOutcomeUnknown = (error: unknown): boolean =>
  error instanceof ApiError && (error.status === 0 || error.status === 500 || /may have done it/.test(error.message));

/** Whether the request's Idempotency-Key was already used by a different request that was carried out. */
export const isKeyReused = (error: unknown): boolean =>
  error instanceof ApiError && /Idempotency-Key belongs to another/.test(error.message);

interface Envelope {
  readonly success: boolean;
  readonly data: unknown;
  readonly error: string | null;
}

export interface RequestOptions {
  readonly method?: "GET" | "POST" | "PUT";
  readonly body?: unknown;
  readonly key?: string | undefined;
  readonly signal?: AbortSignal;
  /** The Idempotency-Key, which makes the request safe to repeat. See `newIdempotencyKey`. */
  readonly once?: string;
}

/** Works without HTTPS, unlike `randomUUID`. */
export const newIdempotencyKey = (): string =>
  Array.from(crypto.getRandomValues(new Uint8Array(16)), (byte) => byte.toString(16).padStart(2, "0")).join("");

let changes = 0;

/** How many requests of this tab may have changed something. Answers from before are out of date. */
export const changesMade = (): number => changes;

/** Resolves with the answer's `data`. Throws ApiError. */
export async function request<T>(
  path: string,
  { method = "GET", body, key, signal, once }: RequestOptions = {},
): Promise<T> {
  const unclear = once === undefined ? UNSURE : REPEATABLE;
  const response = await fetch(path, {
    method,
    headers: {
      accept: "application/json",
      ...(body !== undefined && { "content-type": "application/json" }),
      ...(key && { "x-api-key": key }),
      ...(once && { "idempotency-key": once }),
    },
    ...(body !== undefined && { body: JSON.stringify(body) }),
    ...(signal && { signal }),
  })
    .catch((error: unknown) => {
      if (signal?.aborted) throw error;
      // A payment may have arrived although its answer did not.
      throw new ApiError(0, method === "GET" ? "The node does not answer." : unclear);
    })
    .finally(() => {
      if (method !== "GET") changes++;
    });
  const answer = (await response.json().catch(() => undefined)) as Envelope | undefined;
  if (response.ok && answer?.success) return answer.data as T;
  // A proxy that gave up waiting, or an answer that broke off, does not say what the node has done.
  if (method !== "GET" && answer === undefined && (response.ok || response.status >= 500))
    throw new ApiError(0, unclear);
  const retryAfter = response.headers.get("retry-after");
  throw new ApiError(
    response.status,
    answer?.error ?? `The node answered ${response.status}.`,
    retryAfter === null ? undefined : Number(retryAfter),
  );
}

export const messageOf = (error: unknown): string => (error instanceof Error ? error.message : String(error));
