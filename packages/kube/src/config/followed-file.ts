/** Caches the text of a file that gets rotated, such as a service-account token, and rereads it periodically. */
import { readText } from "@coracle/base/text";
import { KubeError } from "../errors.ts";

export interface FollowedFile {
  /** Resolves with the file's text, without white space around it. */
  read(): Promise<string>;
  /** Call this if the file may have changed: the next `read` then reads it again. */
  refresh(): void;
}

/** Often enough, since the kubelet replaces tokens and certificates long before the old ones expire. */
const REREAD_AFTER_MS = 10_000;

/**
 * Follows a file that is replaced from time to time. While that happens, the file may be missing or empty for a moment;
 * the previous text is used then.
 */
export function followFile(
  path: string,
  description: string,
  now: () => number = () => performance.now(),
): FollowedFile {
  let text: string | undefined;
  let readAt = Number.NEGATIVE_INFINITY;
  return {
    async read() {
      if (text === undefined || now() - readAt >= REREAD_AFTER_MS) {
        text = await readNonEmpty(path, description, text);
        readAt = now();
      }
      return text;
    },
    refresh() {
      readAt = Number.NEGATIVE_INFINITY;
    },
  };
}

async function readNonEmpty(path: string, description: string, previous: string | undefined): Promise<string> {
  const found = await readText(path).catch((cause: unknown) => {
    if (previous !== undefined) return previous;
    throw new KubeError("config", `${description} ${path} can't be read`, { cause });
  });
  const text = found.trim() || previous;
  if (text === undefined) throw new KubeError("config", `${description} ${path} is empty`);
  return text;
}
