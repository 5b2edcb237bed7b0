/** The errors for invalid rules, in Redis' words. */
import { KvStoreError } from "../../errors.ts";

export const SYNTAX = "Syntax error";

export const wrongRule = (why: string): KvStoreError => new KvStoreError("bad-arguments", why);
