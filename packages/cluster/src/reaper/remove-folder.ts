import { rm } from "node:fs/promises";

/** Removes a folder. Tries several times, because a process that was just killed may still create a file. */
export const removeFolder = (path: string): Promise<void> =>
  rm(path, { recursive: true, force: true, maxRetries: 5, retryDelay: 50 });
