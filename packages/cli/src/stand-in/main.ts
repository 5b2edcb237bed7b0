/**
 * Stand-ins for the programs that guides for other clusters call, such as `minikube start`. `coracle env --as minikube`
 * puts them on the PATH. They do to the embedded cluster what the guide wants, and say what does not apply.
 */

import { writeErr, writeOut } from "@coracle/base/terminal";
import { CliError } from "../errors.ts";
import { coracleHome } from "../home.ts";
import { runStandIn } from "./run.ts";
import { standIns } from "./stand-ins.ts";

const [program = "", ...args] = process.argv.slice(2);
const note = (text: string): void => writeErr(`${program}: ${text}\n`);
try {
  const standIn = standIns[program];
  if (standIn === undefined) throw new CliError("there is no such stand-in");
  const text = await runStandIn(program, standIn, args, coracleHome(), note);
  if (text !== undefined) writeOut(`${text}\n`);
} catch (error) {
  const isExpected = error instanceof CliError;
  note(isExpected ? error.message : String((error as Error).stack));
  process.exitCode = isExpected ? error.exitCode : 1;
}
