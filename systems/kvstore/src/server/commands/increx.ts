/** The options of INCREX, which the log holds in a fixed order (store/strings/bounded-increment.ts). */
import { EMPTY, fromLatin1, latin1 } from "../../buffers.ts";
import { ReplyError, SYNTAX_ERROR } from "../../reply.ts";
import { orReplyError } from "../../store/apply/operations.ts";
import { refusal } from "../../store/collections/arguments.ts";
import { parse } from "../../store/encoding/long-double.ts";
import { type Arithmetic, FLOATS, INTEGERS } from "../../store/strings/bounded-increment.ts";
import { REDIS_8_VERSION } from "../../store/versions.ts";
import { type Args, at, keyword } from "../command.ts";
import { edit } from "./edits.ts";
import { futureTime, TIME_OPTIONS } from "./expiry.ts";

const TIMES = Object.keys(TIME_OPTIONS);
/** A call may have one option of each group. */
const GROUPS = [["BYINT", "BYFLOAT"], ["LBOUND"], ["UBOUND"], ["SATURATE"], ["PERSIST", ...TIMES], ["PERSIST", "ENX"]];
const WITHOUT_VALUE = ["SATURATE", "PERSIST", "ENX"];
const FLAGS: Readonly<Record<string, string>> = { BYFLOAT: "F", SATURATE: "S", PERSIST: "P", ENX: "E" };
const ONE = Buffer.from("1");

type Given = ReadonlyMap<string, Buffer>;

function optionsIn(words: Args): Given {
  const given = new Map<string, Buffer>();
  for (let i = 0; i < words.length; i++) {
    const option = keyword(words[i]);
    const groups = GROUPS.filter((group) => group.includes(option));
    const clashes = groups.some((group) => group.some((other) => given.has(other)));
    const value = WITHOUT_VALUE.includes(option) ? EMPTY : words[++i];
    if (groups.length === 0 || clashes || !value) throw refusal(SYNTAX_ERROR);
    if (option === "BYINT") numberIn(INTEGERS, "Increment", value);
    if (option === "BYFLOAT") {
      numberIn(FLOATS, "Increment", value);
      if (parse(latin1(value)) === "infinite") throw refusal("BYFLOAT increment cannot be Infinity");
    }
    given.set(option, value);
  }
  return given;
}

function numberIn<T>(numbers: Arithmetic<T>, name: string, word: Buffer | undefined): T | undefined {
  const number = word && numbers.bound(word);
  if (word && number === undefined) throw refusal(`${name} is not ${numbers.description}`);
  return number;
}

function checkBounds(numbers: Arithmetic<unknown>, given: Given): void {
  const [min, max] = ["LBOUND", "UBOUND"].map((name) => numberIn(numbers, name, given.get(name)));
  if (numbers.isLess(max ?? numbers.max, min ?? numbers.min)) throw refusal("LBOUND can't be greater than UBOUND");
}

function expiryOf(given: Given, now: number): Buffer {
  for (const [option, value] of given) {
    const unit = TIME_OPTIONS[option];
    if (!unit) continue;
    const time = futureTime(value, unit, now, "increx");
    if (time instanceof ReplyError) throw refusal(time);
    return fromLatin1(String(time));
  }
  if (given.has("ENX")) throw refusal("ENX flag requires an expiration");
  return EMPTY;
}

function prepare(args: Args, now: number): Args {
  const given = optionsIn(args.slice(1));
  checkBounds(given.has("BYFLOAT") ? FLOATS : INTEGERS, given);
  const flags = fromLatin1([...given.keys()].map((option) => FLAGS[option] ?? "").join(""));
  const by = given.get("BYFLOAT") ?? given.get("BYINT") ?? ONE;
  return [at(args, 0), flags, by, given.get("LBOUND") ?? EMPTY, given.get("UBOUND") ?? EMPTY, expiryOf(given, now)];
}

export const INCREX_COMMAND = edit({
  name: "increx",
  arity: -2,
  flags: ["fast"],
  minVersion: REDIS_8_VERSION,
  summary: "Adds to a number within bounds, and changes its expiry.",
  prepare: (args, now) => orReplyError(() => prepare(args, now)),
});
