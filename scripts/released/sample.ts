import type { Site } from "./site.ts";

/** What a program has answered, by the name of the question. It must survive JSON. */
export type Content = Readonly<Record<string, unknown>>;

/** One kind of stored data: a store with its backups, or an archive. */
export interface Sample {
  /** The first release of which this sample is kept. */
  readonly since: string;
  /** The last such release, if later ones would only repeat it. */
  readonly until?: string;
  /** Fills the site's empty folder. Only the release itself does this. */
  write(site: Site): Promise<void>;
  /**
   * Opens what `write` has left, returns its content, and checks that the store goes on. The release does this once,
   * and its answer is kept. Today's programs must give the same answer, on any later day.
   */
  read(site: Site): Promise<Content>;
}

/** 1 January 2100, in milliseconds since 1970. Nothing in a sample expires earlier. */
export const FAR_FUTURE_MS = 4_102_444_800_000;

export const range = (count: number): number[] => Array.from({ length: count }, (_, index) => index + 1);
