/** Converts errors to a status and a text. The table has one row for each error code of this package and of Fastify. */
import { BlockchainError, messageOf } from "../errors.ts";

export interface Failure {
  readonly status: number;
  readonly text: string;
}

const statusOf: Readonly<Record<string, number>> = {
  "bad-request": 400,
  "bad-address": 400,
  "bad-amount": 400,
  "bad-argument": 400,
  "bad-fee": 400,
  "bad-mnemonic": 400,
  "bad-psbt": 400,
  FST_ERR_VALIDATION: 400,
  FST_ERR_CTP_INVALID_JSON_BODY: 400,
  FST_ERR_CTP_EMPTY_JSON_BODY: 400,
  FST_ERR_CTP_INVALID_CONTENT_LENGTH: 400,
  FST_ERR_BAD_URL: 400,
  unauthorized: 401,
  "bad-passphrase": 403,
  forbidden: 403,
  "not-found": 404,
  FST_ERR_NOT_FOUND: 404,
  pruned: 410,
  exists: 409,
  "in-progress": 409,
  "fee-changed": 409,
  "not-encrypted": 409,
  "already-encrypted": 409,
  "no-private-keys": 409,
  "no-addresses": 409,
  "not-importable": 409,
  "not-bumpable": 409,
  "not-abandonable": 409,
  FST_ERR_CTP_BODY_TOO_LARGE: 413,
  FST_ERR_CTP_INVALID_MEDIA_TYPE: 415,
  insufficient: 422,
  "key-reused": 422,
  rejected: 422,
  unfundable: 422,
  locked: 423,
  "too-many": 429,
  busy: 503,
  scanning: 503,
  closed: 503,
  "disk-full": 507,
};

/** Undefined for unexpected errors. Their details go to the log and never to the client. */
export function failureOf(error: unknown): Failure | undefined {
  const { code } = error as { readonly code?: unknown };
  const status = typeof code === "string" && Object.hasOwn(statusOf, code) ? statusOf[code] : undefined;
  return status === undefined ? undefined : { status, text: messageOf(error) };
}

export const notFound = (subject: string): BlockchainError =>
  new BlockchainError("not-found", `${subject} is not known here`);
