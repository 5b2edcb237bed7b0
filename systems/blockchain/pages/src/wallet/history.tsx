/** The wallet's transaction history, in pages, with fee bumps for unconfirmed payments. */
import { useState } from "react";
import type { HistoryView, Page } from "../../../src/web/views.ts";
import { useLive } from "../api/live.tsx";
import { useData } from "../api/use-data.ts";
import { Age } from "../parts/age.tsx";
import { NewRows, useBufferedRows } from "../parts/new-rows.tsx";
import { Amount, type Column, Failure, Id, Loading, Pager, Table } from "../parts/parts.tsx";
import { pageOf, useLocation } from "../router.tsx";
import { Bump } from "./bump.tsx";
import { viewAddress, type WalletContext, walletPath } from "./context.ts";
import { FirstCoins } from "./first-coins.tsx";

const keyOf = ({ txid, category, address, amount }: HistoryView): string =>
  `${txid} ${category === "immature" ? "generate" : category} ${address} ${amount}`;

export function History({ wallet, apiKey, changed }: WalletContext) {
  const { revision } = useLive();
  const page = pageOf(useLocation());
  const [bumped, setBumped] = useState<string>();
  const path = walletPath(wallet, `/history?limit=25&page=${page}`);
  const { data, isLoading, reloads, error, reload } = useData<Page<HistoryView>>(path, {
    key: apiKey,
    version: revision,
  });
  // Rows are not held back if they came since an earlier visit, or with the reload after an action of the user.
  const rows = useBufferedRows(isLoading ? "" : `${path} ${reloads}`, data?.items, keyOf);
  if (!data) return error ? <Failure error={error} /> : <Loading />;
  const columns: readonly Column<HistoryView>[] = [
    { name: "Age", cell: ({ timestamp }) => <Age at={timestamp} /> },
    { name: "Amount", cell: ({ amount }) => <Amount value={amount} sign />, isNumber: true },
    { name: "State", cell: stateOf },
    {
      name: "For",
      cell: ({ label, comment, address }) => label ?? comment ?? (address && <Id kind="address" id={address} />),
    },
    { name: "Transaction", cell: ({ txid }) => <Id kind="tx" id={txid} /> },
    {
      name: "Fee",
      cell: ({ txid, category, status, replaceable }) =>
        category === "send" && status === "mempool" && replaceable ? (
          <button type="button" className="quiet" onClick={() => setBumped(txid)}>
            Pay more
          </button>
        ) : null,
    },
  ];
  const isNew = data.total === 0 || (wallet.balance === 0 && wallet.immature > 0);
  const refresh = (): void => {
    reload();
    changed();
  };
  return (
    <>
      <Failure error={error} />
      {bumped && (
        <Bump wallet={wallet} apiKey={apiKey} txid={bumped} changed={refresh} close={() => setBumped(undefined)} />
      )}
      {isNew && <FirstCoins wallet={wallet} apiKey={apiKey} changed={refresh} />}
      {data.total > 0 && <NewRows rows={rows} what={["payment", "payments"]} />}
      <Table caption="Payments" columns={columns} items={rows.shown} keyOf={keyOf} empty="No payments yet." />
      <Pager {...data} to={(to) => `${viewAddress("", wallet.id)}&page=${to}`} />
    </>
  );
}

const states: Readonly<Record<HistoryView["status"], string>> = {
  confirmed: "confirmed",
  mempool: "waiting for a block",
  inactive: "forgotten by the network; sent again soon",
  conflicted: "void: its coins were spent otherwise",
  abandoned: "given up",
};

function stateOf({ status, category, replaced_by }: HistoryView): string {
  if (replaced_by !== null && status !== "confirmed") return "replaced, with a higher fee";
  if (category === "immature") return "mined, too young to spend";
  if (category === "orphan") return "void: its block left the chain";
  return states[status];
}
