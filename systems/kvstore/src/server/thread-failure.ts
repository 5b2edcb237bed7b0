/** An error on its way from a worker thread, where it would lose its class and its code. */
import { type Damage, DamageError, damageIn } from "@coracle/base/integrity";
import { KvStoreError, type KvStoreErrorCode, messageOf } from "../errors.ts";

export interface ThreadFailure {
  readonly code: KvStoreErrorCode;
  readonly message: string;
  readonly damage: Damage | undefined;
}

export const failureOf = (error: unknown): ThreadFailure => ({
  code: error instanceof KvStoreError ? error.code : "failed",
  message: messageOf(error),
  damage: damageIn(error),
});

export const errorOf = ({ code, message, damage }: ThreadFailure): KvStoreError =>
  new KvStoreError(code, message, damage && { cause: new DamageError(damage) });
