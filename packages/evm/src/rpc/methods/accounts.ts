import { toHex } from "../../bytes/hex.ts";
import { complete } from "../accounts/complete.ts";
import { accountsOf, resend, send, signMessage, signTransaction, signTypedData } from "../accounts/sign.ts";
import { typedData } from "../accounts/typed-data.ts";
import { callArguments, zeroAddress } from "../call/arguments.ts";
import { unsignedTransaction } from "../call/transaction.ts";
import { formatTransaction } from "../format/transaction.ts";
import { address, bytes, optional, uint64, uint256 } from "../parameters.ts";
import { type Methods, method } from "./method.ts";

/** Methods for accounts whose keys this node holds, which only development chains have. */
export const accountMethods: Methods = {
  eth_accounts: method([], accountsOf),
  eth_coinbase: method([], ({ chain }) => toHex(chain.header(chain.heads().latest)?.coinbase ?? zeroAddress)),
  eth_sendTransaction: method([callArguments], send),
  eth_signTransaction: method([callArguments], signTransaction),
  /** Needs no key, because the client signs the transaction itself. */
  eth_fillTransaction: method([callArguments], async (context, given) => {
    const { sender, ...fields } = await complete(context, given);
    const transaction = unsignedTransaction(fields, sender);
    return { raw: toHex(transaction.encoded), tx: formatTransaction(transaction) };
  }),
  eth_resend: method([callArguments, optional(uint256), optional(uint64)], resend),
  eth_sign: method([address, bytes], signMessage),
  eth_signTypedData: method([address, typedData], signTypedData),
  eth_signTypedData_v4: method([address, typedData], signTypedData),
};
