/** Deprecated aliases of renamed exports. */

import { createSerialQueue } from "@coracle/base/async";
import { HAND_TO_ANNOTATION, INCARNATION_ANNOTATION } from "./election/lease.ts";
import type { EnsureSecretOptions } from "./ensure-secret.ts";
import { ensureSecret } from "./ensure-secret.ts";

/** @deprecated Use `createSerialQueue`. */
export const oneByOne = createSerialQueue;
/** @deprecated Use `HAND_TO_ANNOTATION`. */
export const handToAnnotation = HAND_TO_ANNOTATION;
/** @deprecated Use `INCARNATION_ANNOTATION`. */
export const incarnationAnnotation = INCARNATION_ANNOTATION;
/** @deprecated Use `ensureSecret`. */
export const keptSecret = ensureSecret;
/** @deprecated Use `EnsureSecretOptions`. */
export type KeptSecretOptions = EnsureSecretOptions;
