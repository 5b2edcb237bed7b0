/** Former names of exports. They keep working. */
import { API_PORT } from "./cluster.ts";

/** @deprecated Use `API_PORT`. */
export const apiPort = API_PORT;
