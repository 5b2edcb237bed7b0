/** Deprecated aliases of renamed exports. */

import { createSerialQueue } from "@coracle/base/async";
import { HAND_TO_ANNOTATION, INCARNATION_ANNOTATION } from "./election/lease.ts";

/** @deprecated Use `createSerialQueue`. */
export const oneByOne = createSerialQueue;
/** @deprecated Use `HAND_TO_ANNOTATION`. */
export const handToAnnotation = HAND_TO_ANNOTATION;
/** @deprecated Use `INCARNATION_ANNOTATION`. */
export const incarnationAnnotation = INCARNATION_ANNOTATION;
