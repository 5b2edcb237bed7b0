/** The input fields of the payment form. */
import type { ReactNode } from "react";
import type { FeesView, PaymentPreview } from "../../../src/web/views.ts";
import { feeChoices, within } from "../parts/block-times.ts";
import { coins } from "../parts/format.ts";
import type { Draft } from "./draft.ts";
import { filledBy } from "./payment-request.ts";

interface FieldProps {
  readonly draft: Draft;
  readonly set: (part: Partial<Draft>) => void;
}

/** Tells what is wrong with a field. Screen readers say it when it appears. */
const Mistake = ({ id, children }: { readonly id: string; readonly children: ReactNode }) => (
  <p id={id} className="mistake" aria-live="polite">
    {children}
  </p>
);

export const AddressField = ({ draft, set, mistake }: FieldProps & { readonly mistake: string | undefined }) => (
  <>
    <label>
      To address
      <input
        value={draft.to}
        required
        maxLength={2000}
        autoComplete="off"
        autoCapitalize="none"
        spellCheck={false}
        aria-invalid={mistake !== undefined}
        aria-describedby="wrong-address"
        onChange={({ target }) => set(filledBy(target.value))}
      />
    </label>
    <Mistake id="wrong-address">{mistake}</Mistake>
  </>
);

interface AmountProps extends FieldProps {
  readonly mistake: string | undefined;
  readonly spendable: number;
  readonly preview: PaymentPreview | undefined;
}

export const AmountField = ({ draft, set, mistake, spendable, preview }: AmountProps) => (
  <>
    <label>
      Amount in coins
      <input
        value={draft.isAll ? (preview ? coins(preview.amount) : "") : draft.amount}
        required={!draft.isAll}
        disabled={draft.isAll}
        inputMode="decimal"
        autoComplete="off"
        aria-invalid={mistake !== undefined}
        aria-describedby="wrong-amount"
        onChange={({ target }) => set({ amount: target.value })}
      />
      <span className="muted">You can spend {coins(spendable)} coins.</span>
    </label>
    <Mistake id="wrong-amount">{mistake}</Mistake>
    <label className="check">
      <input type="checkbox" checked={draft.isAll} onChange={({ target }) => set({ isAll: target.checked })} /> Send all
    </label>
  </>
);

interface FeeProps extends FieldProps {
  readonly fees: FeesView | undefined;
  readonly network: string | undefined;
}

export const FeeField = ({ draft, set, fees, network }: FeeProps) => (
  <fieldset>
    <legend>Fee: when should it be confirmed?</legend>
    {feeChoices.map(([name, title, blocks]) => (
      <label key={name} className="check">
        <input type="radio" name="fee" checked={draft.fee === name} onChange={() => set({ fee: name })} /> {title}
        <span className="muted">
          {within(blocks, network)}
          {fees && `, ${fees[name].toFixed(1)} sat per vbyte`}
        </span>
      </label>
    ))}
    <div className="check">
      <label className="check">
        <input type="radio" name="fee" checked={draft.fee === "own"} onChange={() => set({ fee: "own" })} /> Own
      </label>
      <input
        value={draft.rate}
        inputMode="decimal"
        aria-label="Own fee in satoshis per vbyte"
        className="narrow"
        onFocus={() => set({ fee: "own" })}
        onChange={({ target }) => set({ rate: target.value })}
      />
      <span className="muted">sat per vbyte</span>
    </div>
  </fieldset>
);
