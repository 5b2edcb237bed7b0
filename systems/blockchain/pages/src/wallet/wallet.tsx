/** The wallet page: choosing a wallet, its balance, and the view that the URL selects. */
import { type ReactNode, useEffect } from "react";
import type { WalletView } from "../../../src/web/views.ts";
import { ApiError } from "../api/client.ts";
import { useLive } from "../api/live.tsx";
import { useSession } from "../api/session.tsx";
import { useData } from "../api/use-data.ts";
import { count } from "../parts/format.ts";
import { Amount, Facts, Failure, Heading, Loading } from "../parts/parts.tsx";
import { Link, navigate, parameterOf, replaceAddress, useLocation } from "../router.tsx";
import { lastWallet, rememberWallet, viewAddress, views, type WalletContext } from "./context.ts";
import { Create } from "./create.tsx";
import { History } from "./history.tsx";
import { Lock } from "./lock.tsx";
import { Receive } from "./receive.tsx";
import { Send } from "./send.tsx";
import { SignIn } from "./sign-in.tsx";
import { Words } from "./words.tsx";

const viewsByPath: Readonly<Record<string, (context: WalletContext) => ReactNode>> = {
  "": (context) => <History {...context} />,
  "/receive": (context) => <Receive {...context} />,
  "/send": (context) => <Send {...context} />,
  "/words": (context) => <Words {...context} />,
};

export function WalletPage() {
  const { key } = useSession();
  return (
    <>
      <Heading title="Wallet">Wallet</Heading>
      {key === undefined ? <KeyForm /> : <Wallets apiKey={key} />}
    </>
  );
}

const KeyForm = ({ refused }: { readonly refused?: unknown }) => (
  <SignIn refused={refused}>
    The wallet needs the API key of this node: <code>BITCOIN_API_WALLET_KEY</code>, or{" "}
    <code>BITCOIN_API_ADMIN_KEY</code> which also opens the node's page.
  </SignIn>
);

/** The wallet that the URL names by id or name. If it names none, the one used last, or else the first. */
function chosenOf(all: readonly WalletView[], asked: string | undefined): WalletView | undefined {
  const find = (name: string | undefined) =>
    all.find(({ id }) => id === name) ?? all.find((each) => each.name === name);
  return asked === undefined ? (find(lastWallet()) ?? all[0]) : find(asked);
}

function Wallets({ apiKey }: { readonly apiKey: string }) {
  const { chain, revision, watch } = useLive();
  const { signOut } = useSession();
  const address = useLocation();
  const [path = ""] = address.split("?");
  const asked = parameterOf(address, "wallet");
  const { data, error, reload } = useData<readonly WalletView[]>(chain && "/api/wallet/wallets", {
    key: apiKey,
    version: revision,
  });
  const wallet = data && chosenOf(data, asked);
  const id = wallet?.id;
  const isNew = path === "/wallet/new";
  const isEmpty = data?.length === 0;
  useEffect(() => {
    if (isEmpty && !isNew) replaceAddress("/wallet/new");
  }, [isEmpty, isNew]);
  useEffect(() => {
    if (id === undefined || isNew) return;
    rememberWallet(id);
    watch(id);
    // Put the wallet's id into the URL if the user came without one.
    if (asked === undefined) replaceAddress(viewAddress(path.slice("/wallet".length), id));
  }, [id, isNew, asked, path, watch]);

  if (error instanceof ApiError && (error.status === 401 || error.status === 403)) return <KeyForm refused={error} />;
  if (!data) return error ? <Failure error={error} /> : <Loading />;
  const show = viewsByPath[path.slice("/wallet".length)];
  return (
    <>
      <div className="actions">
        {data.length > 0 && <Picker wallets={data} chosen={isNew ? undefined : id} />}
        {!isNew && <Link href="/wallet/new">New wallet</Link>}
        <button type="button" className="quiet" onClick={signOut}>
          Forget the key
        </button>
      </div>
      <Failure error={error} />
      {isNew ? (
        <Create apiKey={apiKey} wallets={data} reload={reload} />
      ) : wallet && show ? (
        <>
          <Balance wallet={wallet} />
          {wallet.encrypted && <Lock key={`lock ${id}`} wallet={wallet} apiKey={apiKey} changed={reload} />}
          <Tabs path={path} id={wallet.id} />
          {!wallet.words_confirmed && path !== "/wallet/words" && <Unconfirmed id={wallet.id} />}
          <div key={wallet.id}>{show({ wallet, apiKey, changed: reload })}</div>
        </>
      ) : (
        <p role="alert">
          {wallet ? "There is no such page." : missingWalletText(asked ?? "")}{" "}
          <Link href="/wallet">To the wallets</Link>
        </p>
      )}
    </>
  );
}

/** An id of the form `POD:NAME` may be missing only while that pod restarts. */
function missingWalletText(id: string): string {
  const [pod, name] = id.split(":");
  return name === undefined
    ? `There is no wallet "${id}" here.`
    : `The wallet "${name}" is not here at the moment. If ${pod} is restarting, it comes back with it.`;
}

function Picker({ wallets, chosen }: { readonly wallets: readonly WalletView[]; readonly chosen: string | undefined }) {
  if (wallets.length === 1 && chosen !== undefined) return <strong className="wallet-name">{wallets[0]?.name}</strong>;
  const hasDuplicateName = ({ name }: WalletView): boolean => wallets.filter((each) => each.name === name).length > 1;
  return (
    <label className="picker">
      Wallet
      <select
        aria-label="Wallet"
        value={chosen ?? ""}
        onChange={({ target }) => target.value && navigate(viewAddress("", target.value))}
      >
        {chosen === undefined && <option value="">Choose…</option>}
        {wallets.map((wallet) => (
          <option key={wallet.id} value={wallet.id}>
            {hasDuplicateName(wallet) ? wallet.id.replace(":", ": ") : wallet.name}
          </option>
        ))}
      </select>
    </label>
  );
}

const Tabs = ({ path, id }: { readonly path: string; readonly id: string }) => (
  <nav className="tabs" aria-label="This wallet">
    {views.map(([view, title]) => (
      <Link key={view} href={viewAddress(view, id)} aria-current={path === `/wallet${view}` ? "page" : undefined}>
        {title}
      </Link>
    ))}
  </nav>
);

const Unconfirmed = ({ id }: { readonly id: string }) => (
  <p className="notice">
    <span>
      <strong>Nobody has confirmed yet that they have this wallet's recovery phrase.</strong> Without it, a lost disk
      takes the coins with it.
    </span>
    <Link href={viewAddress("/words", id)}>Write it down now</Link>
  </p>
);

const Balance = ({ wallet }: { readonly wallet: WalletView }) => (
  <Facts
    facts={[
      ["Balance", <Amount key="balance" value={wallet.balance} />],
      ["On its way", <Amount key="pending" value={wallet.pending} />],
      ["Mined, too young to spend", <Amount key="immature" value={wallet.immature} />],
      ...(wallet.scanning ? ([["Looking through blocks", `up to ${count(wallet.height)}`]] as const) : []),
    ]}
  />
);
