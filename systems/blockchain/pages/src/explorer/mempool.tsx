/** The block explorer's page for the mempool: fee estimates and unconfirmed transactions. */
import { useState } from "react";
import type { FeesView, Page, TransactionView } from "../../../src/web/views.ts";
import { useLive } from "../api/live.tsx";
import { useData } from "../api/use-data.ts";
import { feeChoices, within } from "../parts/block-times.ts";
import { count } from "../parts/format.ts";
import { Facts, Failure, Heading, Loading, Pager } from "../parts/parts.tsx";
import { pageOf, useLocation } from "../router.tsx";
import { TransactionTable } from "./lists.tsx";

const rate = (value: number): string => `${value.toFixed(1)} sat per vbyte`;

export function MempoolPage() {
  const page = pageOf(useLocation());
  const { chain, revision } = useLive();
  const size = chain?.mempool_size;
  // The list changes all the time. It is loaded again when the reader asks for it.
  const [seen, setSeen] = useState<number>();
  if (seen === undefined && size !== undefined) setSeen(size);
  const path = seen === undefined ? undefined : `/api/v1/transactions/mempool?limit=25&page=${page}`;
  const { data, error } = useData<Page<TransactionView>>(path, { version: seen });
  const fees = useData<FeesView>(chain && "/api/v1/fees", { version: revision });
  return (
    <>
      <Heading title="Mempool">Waiting transactions</Heading>
      {chain && (
        <Facts
          facts={[
            ["Waiting", count(chain.mempool_size)],
            ...(fees.data
              ? feeChoices.map(
                  ([name, title, blocks]) =>
                    [`${title}: ${within(blocks, chain.chain)}`, rate(fees.data?.[name] ?? 0)] as const,
                )
              : []),
          ]}
        />
      )}
      <Failure error={error} />
      <div className="waiting-line" role="status">
        {seen !== size && (
          <button type="button" className="quiet" onClick={() => setSeen(size)}>
            The list has changed: show
          </button>
        )}
      </div>
      {data ? <TransactionTable items={data.items} empty="None: all are in blocks." /> : !error && <Loading />}
      {data && <Pager {...data} to={(to) => `/mempool?page=${to}`} />}
    </>
  );
}
