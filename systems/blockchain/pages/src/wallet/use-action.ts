import { type FormEvent, useState } from "react";

/** Runs an action of a form. Prevents running it twice at once, and keeps its error to be shown. */
export function useAction<A extends readonly unknown[]>(action: (...args: A) => Promise<void>) {
  const [isBusy, setBusy] = useState(false);
  const [error, setError] = useState<unknown>();
  const run = async (...args: A): Promise<void> => {
    if (isBusy) return;
    setBusy(true);
    setError(undefined);
    try {
      await action(...args);
    } catch (failure) {
      setError(failure);
    } finally {
      setBusy(false);
    }
  };
  return { run: (...args: A) => void run(...args), isBusy, error };
}

/** A form's `onSubmit`: passes on its fields, and keeps the browser from loading another page. */
export const submitTo =
  (handle: (form: FormData, element: HTMLFormElement) => void) =>
  (event: FormEvent<HTMLFormElement>): void => {
    event.preventDefault();
    handle(new FormData(event.currentTarget), event.currentTarget);
  };
