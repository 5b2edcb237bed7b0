import { expect, it } from "vitest";
import { mnemonicAccounts } from "../../src/dev/accounts.ts";
import { toHex } from "../../src/index.ts";

const words = "test test test test test test test test test test test junk";

it.each([words, words.toUpperCase(), `\n ${words.replaceAll(" ", "  ")} `])(
  "a mnemonic gives the same account whatever its case and spacing: %j",
  (typed) => {
    const [account] = mnemonicAccounts(typed, 1);
    expect(toHex(account!.address)).toBe("0xf39fd6e51aad88f6f4ce6ab8827279cfffb92266");
  },
);
