/**
 * `/openapi/v2` as protobuf (gnostic's `openapi.v2.Document`), the only form that kubectl accepts there. kubectl
 * requests it if OpenAPI v3 does not have a kind. It then needs a valid document that does not have the kind either, so
 * that it can report the unknown kind itself.
 */
import type { IncomingMessage } from "node:http";

export const PROTO_MEDIA_TYPE = "application/com.github.proto-openapi.spec.v2.v1.0+protobuf";

/** kubectl writes `@` where the content type of the response has a dot. */
export const wantsProto = ({ headers }: IncomingMessage): boolean =>
  /application\/com\.github\.proto-openapi\.spec\.v2[@.]v1\.0\+protobuf/.test(headers.accept ?? "");

/** A length-delimited field. All fields here are shorter than 128 bytes, so the length takes one byte. */
const field = (number: number, content: Buffer | string): Buffer => {
  const bytes = Buffer.from(content as string);
  return Buffer.concat([Buffer.from([(number << 3) | 2, bytes.length]), bytes]);
};

/** A document without paths. Its fields are swagger, info and paths. */
export const emptyDocument = ({ title, version }: { title: string; version: string }): Buffer =>
  Buffer.concat([
    field(1, "2.0"),
    field(2, Buffer.concat([field(1, title), field(2, version)])),
    field(8, Buffer.alloc(0)),
  ]);
