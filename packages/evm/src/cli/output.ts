/** What `evm node` prints: text, or JSON lines. */
import { toHex } from "../bytes/hex.ts";
import type { DevelopmentAccount } from "../dev/accounts.ts";

export interface ReadyInfo {
  readonly http: string;
  readonly ws: string | undefined;
  readonly chainId: bigint;
  readonly block: bigint;
  /** Undefined if the chain is deleted when the program ends. */
  readonly dir: string | undefined;
  readonly accounts: readonly DevelopmentAccount[];
}

/** The program's output: text, or one JSON object per line. */
export interface Output {
  ready(ready: ReadyInfo): void;
  note(event: string, text: string, fields?: Readonly<Record<string, unknown>>): void;
}

export const createOutput = (isJson: boolean, write: (text: string) => void): Output =>
  isJson ? jsonOutput(write) : textOutput(write);

function jsonOutput(write: (text: string) => void): Output {
  const line = (fields: Readonly<Record<string, unknown>>) => write(`${JSON.stringify(fields)}\n`);
  const readable = ({ address, privateKey }: DevelopmentAccount) => ({
    address: toHex(address),
    privateKey: toHex(privateKey),
  });
  return {
    ready: ({ http, ws, chainId, block, dir, accounts }) =>
      line({
        event: "ready",
        http,
        ws,
        chainId: Number(chainId),
        block: Number(block),
        dataDir: dir,
        accounts: accounts.map(readable),
      }),
    note: (event, message, fields) => line({ event, message, ...fields }),
  };
}

const textOutput = (write: (text: string) => void): Output => ({
  ready({ http, ws, chainId, block, dir, accounts }) {
    const keys = accounts.map(({ address, privateKey }) => `  ${toHex(address)}  ${toHex(privateKey)}`);
    if (keys.length > 0) write(`Accounts and their private keys:\n${keys.join("\n")}\n\n`);
    write(`Chain ${chainId}, block ${block}; ${dir ? `kept in ${dir}` : "gone when this program ends"}\n`);
    write(`JSON-RPC: ${http}${ws ? `, WebSocket: ${ws}` : ""}\n`);
  },
  note: (_event, text) => write(`${text}\n`),
});
