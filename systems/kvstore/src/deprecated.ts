/** Former names of exports. They keep working. */
import { callOnce } from "./client/client.ts";

/** @deprecated Use `callOnce`. */
export const askOnce = callOnce;
