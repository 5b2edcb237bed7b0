/** Plans the steps of an import (store/apply/import-steps.ts). */
import { KvStoreError } from "../../errors.ts";
import { ReplyError } from "../../reply.ts";
import { type ImportStep, REPEATED } from "../../store/apply/import-steps.ts";
import { operation, runOperation } from "../../store/apply/operations.ts";
import type { DecodedOperation, Operation } from "../../store/encoding/entry.ts";
import { IMPORT_VERSION } from "../../store/versions.ts";
import { checkVersions, checkWritable } from "../access.ts";
import type { Args, ExecutionContext } from "../command.ts";
import type { Session } from "../session/session.ts";

/** Ends a plan with this reply, if there is one. Only a plan that throws has its overlay discarded. */
export function failOn(refusal: ReplyError | undefined): void {
  if (refusal) throw new KvStoreError("ended", refusal.message);
}

/** Runs the step on the overlay, and throws if it is refused. Returns what to log: nothing if it was done before. */
export function planStep(
  { server: { backend, query } }: Session,
  step: ImportStep,
  args: Args,
  { space }: ExecutionContext,
): readonly Operation[] {
  // A step takes next to no room, and a nearly full disk must not keep an import from ending.
  failOn(checkWritable(backend, step === "abort" ? "all" : "now") ?? checkVersions(backend, IMPORT_VERSION));
  const planned = operation("import", step, ...args) as DecodedOperation;
  const reply = runOperation(space.database(0), planned, query);
  if (reply instanceof ReplyError) failOn(reply);
  return reply === REPEATED ? [] : [planned];
}
