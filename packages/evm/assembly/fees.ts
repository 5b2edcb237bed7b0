/**
 * What surrounds a transaction's execution: the sender buys gas before it, and the block's producer is paid after it.
 */
import { delegationGas, warmUp } from "./calls";
import { remember } from "./journal";
import { mul } from "./multiply";
import { environment } from "./perform";
import { fork, PRAGUE, SHANGHAI } from "./rules";
import { Account, account, accountBalance, find, touch } from "./state";
import { addTo, copy, set, subtract, swap } from "./word";

const origin = environment + 0x02 * 32;
const gasPrice = environment + 0x0a * 32;
const producer = environment + 0x11 * 32;
const product = memory.data(64, 8);
const word = memory.data(32, 8);

/** The price of that much gas, to the second half of `product`. */
function price(gas: u64, each: usize): usize {
  set(product, gas);
  copy(product + 32, each);
  mul(product);
  return product + 32;
}

/**
 * At `at`: sender, recipient, the price of gas and that of all blobs. Marks the accounts that begin warm, and raises
 * the sender's nonce, unless a creation will do so.
 */
export function buyGas(at: usize, gas: u64, isCreation: bool): void {
  swap(origin, at);
  swap(gasPrice, at + 64);
  swap(word, at + 96);
  const sender = account(origin);
  touch(sender);
  const balance = changetype<usize>(sender) + accountBalance;
  remember(balance, 32);
  subtract(balance, balance, price(gas, gasPrice));
  subtract(balance, balance, word);
  warmUp(sender);
  if (fork >= SHANGHAI) warmUp(find(producer));
  if (isCreation) return;
  remember(changetype<usize>(sender) + offsetof<Account>("nonce"), 8);
  sender.nonce++;
  swap(word, at + 32);
  warmUp(find(word));
}

/** Of a transaction's recipient: the account whose code runs in its place is warm, too (EIP-7702). */
export function warmDelegate(recipient: Account): void {
  if (fork >= PRAGUE) delegationGas(recipient);
}

/**
 * Refunds the unused gas to the sender, and pays the producer for the rest. `at` holds the producer's share of the gas
 * price.
 */
export function settleGas(at: usize, used: u64, left: u64): void {
  pay(account(origin), left, gasPrice);
  swap(word, at);
  pay(account(producer), used, word);
}

function pay(to: Account, gas: u64, each: usize): void {
  touch(to);
  const balance = changetype<usize>(to) + accountBalance;
  remember(balance, 32);
  addTo(balance, price(gas, each));
}
