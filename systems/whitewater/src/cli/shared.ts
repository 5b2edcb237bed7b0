/** Parts that all commands share. */

import { writeValue } from "@coracle/base/terminal";
import type { Target } from "./client.ts";

export interface GlobalOptions {
  readonly target: Target;
  readonly json: boolean;
}

/** A command's arguments. */
export type Arguments = readonly (string | undefined)[];

export const print = (text: string): void => writeValue(`${text}\n`);
