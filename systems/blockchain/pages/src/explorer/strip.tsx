/** The block explorer's row of blocks: the next one, as full as it would be now, and the newest ones. */
import { useRef, useState } from "react";
import type { BlockView, ChainView } from "../../../src/web/views.ts";
import { Age, useNow } from "../parts/age.tsx";
import { blockIntervalSeconds } from "../parts/block-times.ts";
import { count, duration } from "../parts/format.ts";
import { Link } from "../router.tsx";

const DRAWN = 6;
/** The maximum virtual size of a block. */
const BLOCK_VBYTES = 1_000_000;

export function Strip({ blocks, chain }: { readonly blocks: readonly BlockView[]; readonly chain: ChainView }) {
  const [isHeld, setHeld] = useState(false);
  const last = useRef(blocks);
  // Blocks stay where they are while somebody points at them.
  if (!isHeld) last.current = blocks;
  const hold = { onPointerEnter: () => setHeld(true), onPointerLeave: () => setHeld(false) };
  return (
    <ol className="strip" aria-label="The next block and the newest ones" {...hold}>
      <NextBlock chain={chain} />
      {last.current.slice(0, DRAWN).map(({ hash, height, timestamp, transaction_count, size_bytes }) => (
        <li key={hash}>
          <Link className="block" href={`/block/${hash}`}>
            <Fill part={size_bytes / BLOCK_VBYTES} />
            <strong>{height}</strong>
            <span>{`${count(transaction_count)} tx`}</span>
            <Age at={timestamp} />
          </Link>
        </li>
      ))}
    </ol>
  );
}

function NextBlock({ chain }: { readonly chain: ChainView }) {
  const now = useNow();
  const goal = blockIntervalSeconds[chain.chain];
  const leftSeconds = (goal ?? 0) - (now / 1000 - chain.last_block_timestamp);
  return (
    <li>
      <Link className="block next" href="/mempool">
        <Fill part={chain.mempool_vsize / BLOCK_VBYTES} />
        <strong>Next</strong>
        <span>{count(chain.mempool_size)} waiting</span>
        <span>
          {goal === undefined ? "when mined" : leftSeconds >= 1 ? `in ~${duration(leftSeconds)}` : "any moment"}
        </span>
      </Link>
    </li>
  );
}

/** An SVG, because the server's policy allows no inline styles. */
const Fill = ({ part }: { readonly part: number }) => {
  const height = Math.min(100, Math.max(part > 0 ? 3 : 0, part * 100));
  return (
    <svg viewBox="0 0 100 100" preserveAspectRatio="none" aria-hidden="true">
      <rect width="100" height={height} y={100 - height} />
    </svg>
  );
};
