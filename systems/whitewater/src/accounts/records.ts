/**
 * Users and roles as they are stored. Byte for byte, this is what etcd keeps in its buckets `authUsers` and
 * `authRoles`.
 */
import { permission, userAddOptions } from "../proto/auth.ts";
import { bytes, many, one, text, texts } from "../proto/fields.ts";
import { message } from "../proto/message.ts";

/** Name of the role that may do everything, and of the user that must have it. */
export const ROOT = "root";

export const userRecord = message("authpb.User", {
  name: text(1),
  /** Hash of the password by bcrypt; empty if there is none. */
  password: bytes(2),
  roles: texts(3),
  options: one(4, () => userAddOptions),
});
export const roleRecord = message("authpb.Role", { name: text(1), keyPermission: many(2, () => permission) });

export type User = ReturnType<typeof userRecord.decode>;
export type Role = ReturnType<typeof roleRecord.decode>;
