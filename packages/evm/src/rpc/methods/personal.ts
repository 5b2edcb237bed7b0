/** The `personal_*` and `miner_*` JSON-RPC methods. */
import { accountsOf, recoverSigner, send, signMessage } from "../accounts/sign.ts";
import { callArguments } from "../call/arguments.ts";
import { failed } from "../errors.ts";
import { address, anything, bytes, optional, text, uint64, uint256 } from "../parameters.ts";
import { type Methods, method } from "./method.ts";

const refusal = (message: string) => () => {
  throw failed(message);
};
/** Keys that are sent over a network could be read by others. */
const noKeys = refusal("this node takes no keys over JSON-RPC");
const noSmartcard = refusal("smartcard wallet not supported yet");

/** Methods for the node's operator, with the answers of mezod. It has no passwords for accounts and does not mine. */
export const personalMethods: Methods = {
  personal_listAccounts: method([], accountsOf),
  personal_listWallets: method([], () => null),
  personal_sendTransaction: method([callArguments, optional(text)], send),
  personal_sign: method([bytes, address, optional(text)], (context, message, account) =>
    signMessage(context, account, message),
  ),
  personal_ecRecover: method([bytes, bytes], (_, message, signature) => recoverSigner(message, signature)),
  personal_lockAccount: method([address], () => false),
  personal_unlockAccount: method([address, optional(text), optional(anything)], () => false),
  personal_importRawKey: method([text, text], noKeys),
  personal_newAccount: method([text], noKeys),
  personal_initializeWallet: method([text], noSmartcard),
  personal_unpair: method([text, text], noSmartcard),
  miner_getHashrate: method([], () => 0),
  miner_setEtherbase: method([address], () => false),
  miner_setGasPrice: method([uint256], () => false),
  miner_setGasLimit: method([uint64], () => false),
  miner_setExtra: method([text], refusal("unsupported rpc function: miner_setExtra")),
  miner_start: method([optional(anything)], refusal("unsupported rpc function: miner_start")),
  miner_stop: method([], () => null),
};
