import { useEffect, useRef, useState } from "react";
import type { WalletView } from "../../../src/web/views.ts";
import { newIdempotencyKey, request } from "../api/client.ts";
import { useData } from "../api/use-data.ts";
import { Failure } from "../parts/parts.tsx";
import { replaceAddress } from "../router.tsx";
import { viewAddress } from "./context.ts";
import { newWords, type PendingWallet, pendingWallet, setPendingWallet } from "./new-words.ts";
import { submitTo, useAction } from "./use-action.ts";

interface CreateProps {
  readonly apiKey: string;
  readonly wallets: readonly WalletView[];
  readonly reload: () => void;
}

const kinds = [
  ["new", "Make a new wallet"],
  ["restore", "Restore one from its words"],
] as const;

/** Creates a wallet and then shows its mnemonic, or restores one from a mnemonic. */
export function Create({ apiKey, wallets, reload }: CreateProps) {
  const [kind, setKind] = useState<"new" | "restore">("new");
  /** Keeps one Idempotency-Key for all attempts to create a wallet of this name. */
  const attempt = useRef<PendingWallet>(undefined);
  const newWallet = useNewWallet(wallets, apiKey, reload);
  const { run, isBusy, error } = useAction(async (form: FormData) => {
    const text = (name: string): string => String(form.get(name) ?? "").trim();
    const name = text("name");
    const passphrase = String(form.get("passphrase") ?? "");
    if (passphrase !== form.get("again")) throw new Error("The two passphrases differ. Type both once more.");
    const mnemonic = text("words").toLowerCase().split(/\s+/).filter(Boolean).join(" ");
    if (attempt.current?.name !== name) attempt.current = { name, once: newIdempotencyKey() };
    const { once } = attempt.current;
    if (!mnemonic) setPendingWallet(attempt.current);
    try {
      const made = await request<WalletView & { readonly mnemonic: string | null }>("/api/wallet/wallets", {
        method: "POST",
        key: apiKey,
        once,
        body: { name, ...(mnemonic && { mnemonic }), ...(passphrase && { passphrase }) },
      });
      if (made.mnemonic !== null) newWords.set(made.id, made.mnemonic);
      newWallet.expect({ name, once, id: made.id, view: made.mnemonic === null ? "" : "/words" });
    } finally {
      setPendingWallet(undefined);
    }
  });
  if (newWallet.name !== undefined) return <p role="status">The wallet {newWallet.name} is being made…</p>;
  return (
    <form className="card" onSubmit={submitTo(run)}>
      <h2>New wallet</h2>
      <fieldset>
        <legend>What do you want to do?</legend>
        {kinds.map(([value, title]) => (
          <label key={value} className="check">
            <input type="radio" name="kind" checked={kind === value} onChange={() => setKind(value)} /> {title}
          </label>
        ))}
      </fieldset>
      <label>
        Name
        <input name="name" required maxLength={64} pattern="[A-Za-z0-9 _.\-]+" autoComplete="off" />
        <span className="muted">Letters without accents, digits, blanks and . _ -</span>
      </label>
      {kind === "restore" && (
        <label>
          Recovery phrase
          <textarea name="words" rows={3} required maxLength={400} autoComplete="off" spellCheck={false} />
        </label>
      )}
      <label>
        Passphrase (optional)
        <input name="passphrase" type="password" maxLength={1024} autoComplete="new-password" />
        <span className="muted">Encrypts the wallet on the node. Each payment then needs it.</span>
      </label>
      <label>
        Repeat the passphrase
        <input name="again" type="password" maxLength={1024} autoComplete="new-password" />
      </label>
      <Failure error={error} />
      <button type="submit" disabled={isBusy}>
        {isBusy ? "Working…" : kind === "new" ? "Create" : "Restore"}
      </button>
    </form>
  );
}

const PAUSE_MS = 1000;
const MAX_TRIES = 10;

interface Expected extends PendingWallet {
  /** Undefined if the page was reloaded before the response came. */
  readonly id?: string;
  /** Where to go once the wallet is in the list. */
  readonly view: string;
}

/** Polls until a new wallet is listed, then opens it. After a reload, finds it by `once`, its Idempotency-Key. */
function useNewWallet(wallets: readonly WalletView[], key: string, reload: () => void) {
  const [expected, setExpected] = useState<Expected | undefined>(() => {
    const made = pendingWallet();
    return made && { ...made, view: "/words" };
  });
  const [tries, setTries] = useState(0);
  const isUnknown = expected !== undefined && expected.id === undefined;
  const found = useData<WalletView>(isUnknown ? `/api/wallet/new-wallets/${expected.once}` : undefined, {
    key,
    version: tries,
  });
  const id = expected?.id ?? found.data?.id;
  const made = wallets.find((wallet) => wallet.id === id);
  useEffect(() => {
    if (expected === undefined) return;
    if (made) replaceAddress(viewAddress(expected.view, made.id));
    if (made || tries >= MAX_TRIES) {
      setPendingWallet(undefined);
      setExpected(undefined);
      return;
    }
    if (tries === 0) reload();
    const timer = setTimeout(() => {
      setTries(tries + 1);
      reload();
    }, PAUSE_MS);
    return () => clearTimeout(timer);
  }, [expected, made, tries, reload]);
  return { name: expected?.name, expect: setExpected };
}
