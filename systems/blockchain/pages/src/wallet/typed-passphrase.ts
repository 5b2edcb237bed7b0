import { ApiError } from "../api/client.ts";

/**
 * Sends a passphrase exactly as it was typed. Earlier versions of the pages dropped blanks at its ends when they made a
 * wallet, so if it is refused, it is tried once more without them.
 */
export async function withPassphrase<T>(typed: string, send: (passphrase: string) => Promise<T>): Promise<T> {
  try {
    return await send(typed);
  } catch (error) {
    const trimmed = typed.trim();
    if (trimmed === typed || trimmed === "" || !(error instanceof ApiError && error.status === 403)) throw error;
    return send(trimmed);
  }
}
