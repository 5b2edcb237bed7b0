/**
 * Tells the user which local program runs in place of an image. The embedded cluster builds, loads and pushes no
 * images.
 */
import { basename } from "node:path";
import type { ClusterOptions, Program } from "@coracle/cluster";
import { programOf } from "@coracle/cluster/images";
import { readClusterConfig } from "../cluster/cluster-config.ts";
import { CliError } from "../errors.ts";
import { type Home, programsRoot } from "../home.ts";

/** Says for each image which program pods run. Rejects with CliError if there is one without a program. */
export async function describeImages(home: Home, images: readonly string[]): Promise<string> {
  const { images: mapped }: ClusterOptions = await readClusterConfig(home.configFile);
  const found = images.map((image) => ({ image, program: programOf(image, programsRoot, mapped) }));
  const missing = found.filter(({ program }) => program === undefined).map(({ image }) => image);
  if (missing.length > 0) throw new CliError(advice(home, missing));
  return found.map(({ image, program }) => `${image}: nothing to do. ${useOf(program)}`).join("\n");
}

/** An image without a program only has files for volumes. */
function useOf(program: Partial<Program> = {}): string {
  const name = nameOf(program);
  return name === "" ? `Volumes show ${program.files}.` : `Pods run this machine's ${name}.`;
}

/** The name of the program itself, not of the Node.js that runs it. */
function nameOf({ command = [], args = [] }: Partial<Program>): string {
  const [first = "", script = ""] = [...command, ...args];
  return basename(first === process.execPath ? script : first);
}

/** Images have no layers here, so a Dockerfile can't be followed. But its last lines say what to run. */
const advice = ({ configFile }: Home, images: readonly string[]): string =>
  [
    `no program of this machine stands for ${images.join(", ")}. Images are not built here.`,
    `Say in ${configFile} what the Dockerfile's ENTRYPOINT would run:`,
    "images:",
    ...images.map((image) => `  ${image}: { command: [/path/to/program] }`),
  ].join("\n");
