import { PodError } from "./errors.ts";

/** Settles like `work`, or rejects with a PodError `deadline` after `ms`. Removes its timer in both cases. */
export async function withDeadline<T>(operation: string, ms: number, work: Promise<T>): Promise<T> {
  let timer: NodeJS.Timeout | undefined;
  const timeout = new Promise<never>((_, reject) => {
    timer = setTimeout(() => reject(new PodError("deadline", `${operation} took longer than ${ms} ms`)), ms);
  });
  try {
    return await Promise.race([work, timeout]);
  } finally {
    clearTimeout(timer);
  }
}
