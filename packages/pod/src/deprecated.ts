/** Former names of exports. They keep working. */
import { createSerialQueue } from "./serial-queue.ts";

/** @deprecated Use `createSerialQueue`. */
export const oneByOne = createSerialQueue;
