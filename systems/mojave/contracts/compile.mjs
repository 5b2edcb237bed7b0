// Compiles the contract into src/bridge/withdrawals/contract.ts. That file is committed, since solc takes longer to load than everything else to build; a
// test compiles again and compares.
import { readFileSync, writeFileSync } from "node:fs";
import { fileURLToPath } from "node:url";
import solc from "solc";

const here = (path) => fileURLToPath(new URL(path, import.meta.url));
const NAME = "BitcoinWithdrawals";

/** The text of contract.ts. Throws with solc's words. */
export function compiled() {
  const file = `${NAME}.sol`;
  const input = {
    language: "Solidity",
    sources: { [file]: { content: readFileSync(here(file), "utf8") } },
    settings: {
      evmVersion: "cancun",
      optimizer: { enabled: true, runs: 200 },
      // Without the compiler's note behind the code, the same source always gives the same bytes.
      metadata: { appendCBOR: false, bytecodeHash: "none" },
      outputSelection: { "*": { "*": ["abi", "evm.deployedBytecode.object"] } },
    },
  };
  const { errors = [], contracts } = JSON.parse(solc.compile(JSON.stringify(input)));
  if (errors.length > 0) throw new TypeError(errors.map(({ formattedMessage }) => formattedMessage).join("\n"));
  const { abi, evm } = contracts[file][NAME];
  const parts = { abi, code: `0x${evm.deployedBytecode.object}` };
  return `// Made by contracts/compile.mjs from the Solidity beside it. Don't edit.\nexport const bitcoinWithdrawals = ${JSON.stringify(parts)} as const;\n`;
}

if (process.argv[1] === fileURLToPath(import.meta.url))
  writeFileSync(here("../src/bridge/withdrawals/contract.ts"), compiled());
