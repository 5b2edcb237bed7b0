/** Former names of exports. They keep working. */
import { createSerialQueue } from "@coracle/base/async";

/** @deprecated Use `createSerialQueue`. */
export const oneByOne = createSerialQueue;
