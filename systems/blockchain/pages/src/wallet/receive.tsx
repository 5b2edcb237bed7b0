import { useLayoutEffect, useState } from "react";
import type { Page, WalletAddressView } from "../../../src/web/views.ts";
import { request } from "../api/client.ts";
import { useLive } from "../api/live.tsx";
import { useData } from "../api/use-data.ts";
import { Copy, Failure, Id, Loading, Table } from "../parts/parts.tsx";
import { Qr } from "../parts/qr.tsx";
import { type WalletContext, walletPath } from "./context.ts";
import { submitTo, useAction } from "./use-action.ts";

/** Shows the newest address that nobody has paid to, and creates others. Lists earlier ones with their labels. */
export function Receive({ wallet, apiKey }: WalletContext) {
  const { revision, isConnected } = useLive();
  const path = walletPath(wallet, "/addresses?limit=50");
  const list = useData<Page<WalletAddressView>>(path, { key: apiKey, version: revision });
  const create = useAction(async (form: FormData, element: HTMLFormElement) => {
    const label = String(form.get("label")).trim();
    await request(walletPath(wallet, "/addresses"), {
      method: "POST",
      key: apiKey,
      body: label === "" ? {} : { label },
    });
    element.reset();
    list.reload();
  });
  const current = list.data?.items.find(({ used }) => !used);
  // If no address is unused, create one without a click.
  const needsAddress = !list.isLoading && list.data !== undefined && current === undefined && isConnected;
  const autoCreate = useAction(async () => {
    await request(walletPath(wallet, "/addresses"), { method: "POST", key: apiKey, body: {} });
    list.reload();
  });
  const { run: runAutoCreate } = autoCreate;
  // With a passive effect, the button would be enabled for one frame, and a click at that moment would be lost.
  // biome-ignore lint/correctness/useExhaustiveDependencies: `runAutoCreate` changes with each render
  useLayoutEffect(() => {
    if (needsAddress) runAutoCreate();
  }, [needsAddress]);
  return (
    <>
      <div className="columns">
        <section className="card" aria-labelledby="current">
          <h2 id="current">Let them pay to this address</h2>
          {current ? (
            <div className="fresh">
              <Qr text={current.address} label={`QR code of ${current.address}`} />
              <p className="whole" role="status">
                <span data-testid="fresh-address">{current.address}</span>{" "}
                <Copy text={current.address} what="address" />
              </p>
              {current.label && <p className="muted">For: {current.label}</p>}
            </div>
          ) : (
            !(list.error ?? autoCreate.error) && <Loading />
          )}
          <Failure error={autoCreate.error} />
        </section>
        <form className="card" onSubmit={submitTo(create.run)}>
          <h2>Another address</h2>
          <p className="muted">With one for each payer, you can tell who paid, and others can't.</p>
          <label>
            What for (a label, may be empty)
            <input name="label" maxLength={100} autoComplete="off" />
          </label>
          <Failure error={create.error} />
          {/* The newest address is shown, so the user's must come after the one that this view creates. */}
          <button type="submit" disabled={list.isLoading || autoCreate.isBusy || create.isBusy || !isConnected}>
            New address
          </button>
        </form>
      </div>
      <h2>Addresses</h2>
      <Failure error={list.error} />
      <Table
        caption="Addresses of this wallet"
        items={list.data?.items ?? []}
        keyOf={({ address }) => address}
        empty="None yet."
        columns={[
          { name: "Address", cell: ({ address }) => <Id kind="address" id={address} /> },
          {
            name: "Label",
            cell: (address) => (
              <Label key={address.address} wallet={wallet} apiKey={apiKey} address={address} changed={list.reload} />
            ),
          },
          { name: "Used", cell: ({ used }) => (used ? "yes" : "not yet") },
        ]}
      />
    </>
  );
}

interface LabelProps extends WalletContext {
  readonly address: WalletAddressView;
}

function Label({ wallet, apiKey, address, changed }: LabelProps) {
  const [text, setText] = useState(address.label ?? "");
  const { run, isBusy, error } = useAction(async () => {
    await request(walletPath(wallet, `/addresses/${address.address}`), {
      method: "PUT",
      key: apiKey,
      body: { label: text },
    });
    changed();
  });
  return (
    <form className="inline" onSubmit={submitTo(() => run())}>
      <input
        value={text}
        maxLength={100}
        aria-label={`Label of ${address.address}`}
        onChange={(event) => setText(event.target.value)}
      />
      {text !== (address.label ?? "") && (
        <button type="submit" className="quiet" disabled={isBusy}>
          Save
        </button>
      )}
      <Failure error={error} />
    </form>
  );
}
