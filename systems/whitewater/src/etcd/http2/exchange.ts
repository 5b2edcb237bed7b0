/** An HTTP request and its answer, independent of the HTTP version. */
import type { StreamHandler } from "./stream.ts";

export type HttpHeaders = Readonly<Record<string, string>>;

export interface ExchangeHandler extends StreamHandler {
  /** A part of the request's body. */
  data(bytes: Buffer): void;
}

export interface Exchange {
  readonly method: string;
  /** Path and query. */
  readonly target: string;
  /** By name, in lower case. */
  readonly headers: ReadonlyMap<string, string>;
  handler: ExchangeHandler | undefined;
  readonly isClosed: boolean;
  /**
   * Call `beginWork` when work on the answer begins, and `endWork` when it ends. Memory can be reserved for the answer in
   * between.
   */
  beginWork(): void;
  endWork(): void;
  /** Throws WhitewaterError `answers-unread` if too much is already kept for this client. */
  reserve(bytes: number): void;
  /** Charges bytes to the client's memory budget, or releases them if negative. */
  charge(bytes: number): void;
  /** Call this once, before anything is written. */
  begin(status: number, headers: HttpHeaders): void;
  /** Returns false if the data was queued but no more should be written until `drained`. */
  write(bytes: Buffer): boolean;
  end(bytes?: Buffer): void;
}
