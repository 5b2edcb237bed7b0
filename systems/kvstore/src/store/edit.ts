import type { Reply } from "../reply.ts";
import type { Keyspace } from "./keyspace.ts";

export type Edit = (space: Keyspace, args: readonly Buffer[]) => Reply;
