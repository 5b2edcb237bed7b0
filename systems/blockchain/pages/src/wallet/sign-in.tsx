import type { ReactNode } from "react";
import { useSession } from "../api/session.tsx";
import { Failure } from "../parts/parts.tsx";
import { submitTo } from "./use-action.ts";

export interface SignInProps {
  readonly refused?: unknown;
  readonly children: ReactNode;
}

/** Asks for the API key. `children` explain which key is needed. */
export function SignIn({ refused, children }: SignInProps) {
  const { signIn } = useSession();
  const submit = submitTo((form) => signIn(String(form.get("key")).trim(), form.get("remember") !== null));
  return (
    <form className="card" onSubmit={submit}>
      <p>{children}</p>
      <p>
        It is in the Secret <code>blockchain-secrets</code>, or on the node in <code>api-keys.env</code> beside its
        wallets.
      </p>
      <Failure error={refused} />
      <label>
        API key
        <input name="key" type="password" required maxLength={256} autoComplete="current-password" />
      </label>
      <label className="check">
        <input name="remember" type="checkbox" /> Keep it in this browser
      </label>
      <button type="submit">Use this key</button>
    </form>
  );
}
