/** Holds new rows of a live list back until the user asks for them, so that nothing moves under the pointer. */
import { useState } from "react";
import { count } from "./format.ts";

export interface BufferedRows<T> {
  readonly shown: readonly T[];
  /** How many new items wait to be shown. */
  readonly waiting: number;
  show(): void;
}

/**
 * Holds back the items that were added at the top of a list since it was first shown. `list` identifies the list: when
 * it changes, all items are shown.
 */
export function useBufferedRows<T>(
  list: string,
  items: readonly T[] | undefined,
  keyOf: (item: T) => string,
): BufferedRows<T> {
  const [anchor, setAnchor] = useState<{ readonly list: string; readonly top: string }>();
  const top = items?.[0];
  const at = anchor?.list === list ? (items?.findIndex((item) => keyOf(item) === anchor.top) ?? -1) : -1;
  // Without the former top, for instance after a reorganisation, there is nothing to hold on to.
  if (top !== undefined && at < 0) {
    const fresh = { list, top: keyOf(top) };
    if (anchor?.list !== fresh.list || anchor.top !== fresh.top) setAnchor(fresh);
  }
  const waiting = Math.max(0, at);
  return {
    shown: items?.slice(waiting) ?? [],
    waiting,
    show: () => top !== undefined && setAnchor({ list, top: keyOf(top) }),
  };
}

/** A button that shows the held-back rows. Its space is always reserved, so that the list below does not move. */
export const NewRows = ({
  rows,
  what,
}: {
  readonly rows: Pick<BufferedRows<unknown>, "waiting" | "show">;
  readonly what: readonly [string, string];
}) => (
  <div className="waiting-line" role="status">
    {rows.waiting > 0 && (
      <button type="button" className="quiet" onClick={rows.show}>
        {count(rows.waiting)} new {what[rows.waiting === 1 ? 0 : 1]}: show
      </button>
    )}
  </div>
);
