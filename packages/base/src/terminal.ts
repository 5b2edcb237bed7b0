/** All text that a command prints goes through here, so that none of it can control the terminal. */
import { escapeControls } from "./quote.ts";

export const writeOut = (text: string): void => void process.stdout.write(escapeControls(text));

export const writeErr = (text: string): void => void process.stderr.write(escapeControls(text));

/** For stored values and logs. A file or a pipe gets them as they are, as with the names that `ls` prints. */
export const writeValue = (text: string): void =>
  void process.stdout.write(process.stdout.isTTY ? escapeControls(text) : text);
