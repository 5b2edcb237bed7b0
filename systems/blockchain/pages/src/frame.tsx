/** The frame of every page: navigation, search, and whether the node can be reached. */
import { type FormEvent, type ReactNode, useEffect, useRef, useState } from "react";
import { request } from "./api/client.ts";
import { useLive } from "./api/live.tsx";
import { plain } from "./parts/plain.ts";
import { Link, navigate, useLocation } from "./router.tsx";

const links: readonly (readonly [string, string])[] = [
  ["/", "Explorer"],
  ["/mempool", "Mempool"],
  ["/wallet", "Wallet"],
  ["/node", "Node"],
];

export function Frame({ children }: { readonly children: ReactNode }) {
  const [path = "/"] = useLocation().split("?");
  return (
    <>
      <a className="skip" href="#content">
        Skip to content
      </a>
      <header>
        <div className="bar">
          <Link className="brand" href="/">
            Blockchain
          </Link>
          <nav aria-label="Main">
            {links.map(([href, name]) => (
              <Link key={href} href={href} aria-current={isAt(path, href) ? "page" : undefined}>
                {name}
              </Link>
            ))}
          </nav>
        </div>
        <Search />
      </header>
      <ConnectionLost />
      <main id="content">{children}</main>
      <footer>
        <Status />
        <a href="/swagger-ui">API</a>
        <Theme />
      </footer>
    </>
  );
}

const isAt = (path: string, href: string): boolean => path === href || (href !== "/" && path.startsWith(`${href}/`));

/** Shorter disconnections are not shown. */
const LOST_AFTER_MS = 1500;

/** A banner above the content while the node can't be reached. */
function ConnectionLost() {
  const { isReady, isConnected } = useLive();
  const [since, setSince] = useState<Date>();
  useEffect(() => {
    setSince(undefined);
    if (isConnected || !isReady) return;
    const began = new Date();
    const timer = setTimeout(() => setSince(began), LOST_AFTER_MS);
    return () => clearTimeout(timer);
  }, [isReady, isConnected]);
  return (
    <div role="alert">
      {since && (
        <p className="lost">
          <strong>No connection to the node since {since.toLocaleTimeString()}.</strong> What you see may be out of
          date, and payments wait. This page connects again by itself.
        </p>
      )}
    </div>
  );
}

function Status() {
  const { isReady, isConnected, chain } = useLive();
  const text = !isReady
    ? "Connecting"
    : isConnected
      ? chain?.synced === false
        ? "Fetching blocks"
        : "Live"
      : "Not connected";
  return (
    <span role="status" className={isConnected ? "live" : "away"}>
      {text}
      {chain ? ` · ${chain.chain} · block ${chain.height}` : ""}
    </span>
  );
}

const pathByKind: Readonly<Record<string, string>> = { block: "block", transaction: "tx", address: "address" };

function Search() {
  const [error, setError] = useState<string>();
  const field = useRef<HTMLInputElement>(null);
  useEffect(() => {
    const focus = (event: KeyboardEvent): void => {
      const isTyping = event.target instanceof HTMLElement && /^(INPUT|TEXTAREA|SELECT)$/.test(event.target.tagName);
      if (event.key !== "/" || isTyping || event.ctrlKey || event.metaKey) return;
      event.preventDefault();
      field.current?.focus();
    };
    addEventListener("keydown", focus);
    return () => removeEventListener("keydown", focus);
  }, []);
  const search = async (event: FormEvent): Promise<void> => {
    event.preventDefault();
    const text = field.current?.value.trim() ?? "";
    if (text === "") return;
    try {
      const { kind, id } = await request<{ kind: string; id: string }>(`/api/v1/search?q=${encodeURIComponent(text)}`);
      setError(undefined);
      navigate(`/${pathByKind[kind]}/${id}`);
    } catch (failure) {
      setError(plain(failure));
    }
  };
  return (
    <search>
      <form onSubmit={(event) => void search(event)}>
        <input
          ref={field}
          type="search"
          aria-label="Search"
          placeholder="Height, block, transaction or address ( / )"
          maxLength={100}
          autoComplete="off"
          spellCheck={false}
        />
        <button type="submit">Search</button>
      </form>
      {error && (
        <p className="failure" role="alert">
          {error}
        </p>
      )}
    </search>
  );
}

const themes = ["auto", "light", "dark"] as const;
type ThemeName = (typeof themes)[number];
const THEME_SLOT = "blockchain-theme";

function Theme() {
  const [theme, setTheme] = useState(() => (localStorage.getItem(THEME_SLOT) ?? "auto") as ThemeName);
  useEffect(() => {
    document.documentElement.dataset.theme = theme;
    localStorage.setItem(THEME_SLOT, theme);
  }, [theme]);
  const next = themes[(themes.indexOf(theme) + 1) % themes.length] ?? "auto";
  return (
    <button
      type="button"
      className="theme"
      onClick={() => setTheme(next)}
      aria-label={`Colours: ${theme}. Change to ${next}`}
    >
      Colours: {theme}
    </button>
  );
}
