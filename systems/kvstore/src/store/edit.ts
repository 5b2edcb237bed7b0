/** The type of a write command's implementation (an "edit"): it changes the keyspace and returns the reply. */
import type { Reply } from "../reply.ts";
import type { Keyspace } from "./keyspace.ts";

export type Edit = (space: Keyspace, args: readonly Buffer[]) => Reply;
