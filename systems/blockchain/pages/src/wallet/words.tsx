/** Shows a wallet's recovery phrase (its BIP 39 mnemonic), and has the owner confirm some of its words. */
import { useEffect, useState } from "react";
import { request } from "../api/client.ts";
import { Failure, StepHeading } from "../parts/parts.tsx";
import { navigate } from "../router.tsx";
import { viewAddress, type WalletContext, walletPath } from "./context.ts";
import { newWords } from "./new-words.ts";
import { PassphraseField } from "./passphrase.tsx";
import { withPassphrase } from "./typed-passphrase.ts";
import { submitTo, useAction } from "./use-action.ts";

export function Words({ wallet, apiKey, changed }: WalletContext) {
  const [words, setWords] = useState(() => newWords.get(wallet.id)?.split(" "));
  const [isConfirming, setConfirming] = useState(false);
  const load = useAction(async (typed: string) => {
    const { mnemonic } = await withPassphrase(typed, (passphrase) =>
      request<{ mnemonic: string }>(walletPath(wallet, "/words"), {
        method: "POST",
        key: apiKey,
        body: passphrase ? { passphrase } : {},
      }),
    );
    setWords(mnemonic.split(" "));
  });
  // Until its backup is confirmed, the mnemonic is loaded without a click.
  const shouldAutoLoad = !wallet.words_confirmed && !wallet.encrypted && words === undefined;
  const { run } = load;
  // biome-ignore lint/correctness/useExhaustiveDependencies: `run` changes with each render and would refetch
  useEffect(() => {
    if (shouldAutoLoad) run("");
  }, [shouldAutoLoad]);
  if (words === undefined)
    return (
      <form className="card" onSubmit={submitTo((form) => run(String(form.get("passphrase") ?? "")))}>
        <h2>Recovery phrase</h2>
        <p>
          Whoever sees these words can take the coins. Make sure that nobody looks on, and that nothing records the
          screen.
        </p>
        {wallet.encrypted && <PassphraseField />}
        <Failure error={load.error} />
        <button type="submit" disabled={load.isBusy}>
          Show the words
        </button>
      </form>
    );
  if (isConfirming)
    return (
      <ConfirmWords
        words={words}
        back={() => setConfirming(false)}
        done={async () => {
          await request(walletPath(wallet, "/words/confirmed"), { method: "POST", key: apiKey });
          newWords.delete(wallet.id);
          changed();
          navigate(viewAddress("", wallet.id));
        }}
      />
    );
  return (
    <section className="card" aria-labelledby="words">
      <StepHeading id="words">Write these words down</StepHeading>
      <p>
        On paper, in this order. They are the wallet <strong>{wallet.name}</strong>: whoever has them has its coins, and
        without them a lost disk is a lost wallet.
      </p>
      <ol className="words">
        {words.map((word, index) => (
          // biome-ignore lint/suspicious/noArrayIndexKey: words repeat, their places don't change
          <li key={index}>{word}</li>
        ))}
      </ol>
      <button type="button" onClick={() => setConfirming(true)}>
        I have written them down
      </button>
    </section>
  );
}

const WORDS_TO_CONFIRM = 3;

/** Picks the distinct positions of the words to confirm, in ascending order. */
function randomIndexes(count: number): readonly number[] {
  const indexes = Array.from({ length: count }, (_, index) => index);
  const chosen = Array.from({ length: WORDS_TO_CONFIRM }, () => {
    const [random = 0] = crypto.getRandomValues(new Uint32Array(1));
    return indexes.splice(random % indexes.length, 1)[0] as number;
  });
  return chosen.sort((a, b) => a - b);
}

interface ConfirmWordsProps {
  readonly words: readonly string[];
  readonly back: () => void;
  readonly done: () => Promise<void>;
}

function ConfirmWords({ words, back, done }: ConfirmWordsProps) {
  const [indexes] = useState(() => randomIndexes(words.length));
  const { run, isBusy, error } = useAction(async (form: FormData) => {
    const wrong = indexes.filter(
      (index) =>
        String(form.get(`${index}`))
          .trim()
          .toLowerCase() !== words[index],
    );
    if (wrong.length > 0) {
      const which = wrong.map((index) => `Word ${index + 1} is another one.`).join(" ");
      throw new TypeError(`${which} Look at what you wrote, or at the words again.`);
    }
    await done();
  });
  return (
    <form className="card" onSubmit={submitTo(run)}>
      <h2>Do you have them?</h2>
      <p>Enter these three words from what you wrote down.</p>
      {indexes.map((position, index) => (
        <label key={position}>
          Word {position + 1}
          <input
            name={`${position}`}
            required
            maxLength={20}
            autoComplete="off"
            autoCapitalize="none"
            spellCheck={false}
            // biome-ignore lint/a11y/noAutofocus: the user has just opened this form
            autoFocus={index === 0}
          />
        </label>
      ))}
      <Failure error={error} />
      <div className="actions">
        <button type="submit" disabled={isBusy}>
          Confirm
        </button>
        <button type="button" className="quiet" onClick={back}>
          Show the words again
        </button>
      </div>
    </form>
  );
}
