/** The user's API key. It is kept for this tab only, or in the browser if the user wants that. */
import { createContext, type ReactNode, useContext, useMemo, useState } from "react";

export interface Session {
  readonly key: string | undefined;
  signIn(key: string, remember: boolean): void;
  signOut(): void;
}

const STORAGE_KEY = "blockchain-api-key";
const Context = createContext<Session | undefined>(undefined);

export function SessionProvider({ children }: { readonly children: ReactNode }) {
  const [key, setKey] = useState(
    () => sessionStorage.getItem(STORAGE_KEY) ?? localStorage.getItem(STORAGE_KEY) ?? undefined,
  );
  const session = useMemo<Session>(
    () => ({
      key,
      signIn: (fresh, remember) => {
        (remember ? localStorage : sessionStorage).setItem(STORAGE_KEY, fresh);
        setKey(fresh);
      },
      signOut: () => {
        sessionStorage.removeItem(STORAGE_KEY);
        localStorage.removeItem(STORAGE_KEY);
        setKey(undefined);
      },
    }),
    [key],
  );
  return <Context value={session}>{children}</Context>;
}

export function useSession(): Session {
  const session = useContext(Context);
  if (session === undefined) throw new TypeError("useSession outside of SessionProvider");
  return session;
}
