/** Locates the stand-ins, Coracle's imitations of `minikube`, `kind`, `gcloud` and `docker`, for the PATH. */
import { join } from "node:path";
import { CliError } from "../errors.ts";
import { programsRoot } from "../home.ts";

/** Which stand-ins a guide needs. The real docker would build an image, and push it to a registry. */
const needed: Readonly<Record<string, readonly string[]>> = {
  minikube: ["minikube", "docker"],
  kind: ["kind", "docker"],
  gcloud: ["gcloud", "docker"],
};

export const standInFolder = (program: string): string => join(programsRoot, "packages/cli/shell/as", program);

/** The folders to put on the PATH. Throws CliError if there is no such stand-in. */
export function standInFolders(program: string): readonly string[] {
  const programs = Object.hasOwn(needed, program) ? needed[program] : undefined;
  if (programs === undefined)
    throw new CliError(`There is no stand-in for ${program}. There are: ${Object.keys(needed).join(", ")}.`);
  return programs.map(standInFolder);
}
