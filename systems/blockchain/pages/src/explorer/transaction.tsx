/** The block explorer's page for one transaction. */
import { useEffect, useState } from "react";
import type { FeesView, TransactionView } from "../../../src/web/views.ts";
import { useLive } from "../api/live.tsx";
import { useData } from "../api/use-data.ts";
import { Age } from "../parts/age.tsx";
import { expected } from "../parts/block-times.ts";
import { count, time, withUnit } from "../parts/format.ts";
import { Amount, Copy, Facts, Failure, Heading, Id, Loading } from "../parts/parts.tsx";
import { Link } from "../router.tsx";

/** Refetches with each block until the transaction is confirmed, and after that only if `generation` changes. */
function useTransaction(id: string) {
  const { chain, generation } = useLive();
  const [frozen, setFrozen] = useState<{ readonly generation: number; readonly version: string }>();
  const current = `${generation} ${chain?.last_block_hash}`;
  const loaded = useData<TransactionView>(chain && `/api/v1/transactions/${encodeURIComponent(id)}`, {
    version: frozen?.generation === generation ? frozen.version : current,
  });
  const isConfirmed = (loaded.data?.block_height ?? null) !== null;
  useEffect(() => {
    if (isConfirmed) setFrozen((now) => (now?.generation === generation ? now : { generation, version: current }));
    // After a reorganisation, the old answer says that it is confirmed until the new one arrives.
    else setFrozen(undefined);
  }, [isConfirmed, generation, current]);
  // A payment that was just made may not have reached this webserver yet: ask once more.
  const isMissing = loaded.data === undefined && loaded.error !== undefined;
  const { reload } = loaded;
  useEffect(() => {
    if (!isMissing) return;
    const timer = setTimeout(reload, 1000);
    return () => clearTimeout(timer);
  }, [isMissing, reload]);
  return { ...loaded, tip: chain?.height };
}

function Expected({ feeRate }: { readonly feeRate: number }) {
  const { chain, revision } = useLive();
  const { data } = useData<FeesView>(chain && "/api/v1/fees", { version: revision });
  return data && <>, expected {expected(feeRate, data, chain?.chain)}</>;
}

export function TransactionPage({ id }: { readonly id: string }) {
  const { data, error, tip } = useTransaction(id);
  if (!data)
    return error ? (
      <>
        <Heading title="Transaction">Transaction</Heading>
        <Failure error={error} />
      </>
    ) : (
      <Loading />
    );
  const { txid, block_hash, block_height, timestamp, coinbase, fee, virtual_size, inputs, outputs, confirmations } =
    data;
  const depth = block_height === null ? 0 : Math.max(confirmations, (tip ?? 0) - block_height + 1);
  return (
    <>
      <Heading title="Transaction">Transaction</Heading>
      <p className="whole">
        {txid} <Copy text={txid} what="transaction id" />
      </p>
      <p role="status" className={`badge ${depth > 0 ? "good" : "waiting"}`}>
        {depth > 0 ? `Confirmed (${count(depth)})` : "Waiting for a block"}
        {depth === 0 && fee !== null && <Expected feeRate={fee / virtual_size} />}
      </p>
      <Facts
        facts={[
          [
            "Block",
            block_hash === null ? (
              "none yet"
            ) : (
              <Link key="block" href={`/block/${block_hash}`}>
                {block_height}
              </Link>
            ),
          ],
          ["Time", time(timestamp)],
          ["Age", <Age key="age" at={timestamp} />],
          [
            "Fee",
            coinbase
              ? "new coins"
              : fee === null
                ? "unknown"
                : `${withUnit(fee)}, ${(fee / virtual_size).toFixed(1)} sat per vbyte`,
          ],
          ["Size", `${count(virtual_size)} vbytes`],
        ]}
      />
      <div className="columns">
        <section>
          <h2>From</h2>
          <ul className="ends">
            {inputs.map(({ txid: source, vout, address, value }) => (
              <li key={`${source}:${vout}`}>
                {source === null ? (
                  "New coins"
                ) : address ? (
                  <Id kind="address" id={address} />
                ) : (
                  <Id kind="tx" id={source} />
                )}
                {value !== null && <Amount value={value} />}
              </li>
            ))}
          </ul>
        </section>
        <section>
          <h2>To</h2>
          <ul className="ends">
            {outputs.map(({ n, address, value, script }) => (
              <li key={n}>
                {address ? <Id kind="address" id={address} /> : <code title={script}>{script.slice(0, 24)}</code>}
                <Amount value={value} />
              </li>
            ))}
          </ul>
        </section>
      </div>
    </>
  );
}
