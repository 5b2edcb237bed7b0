import { packageVersion } from "@coracle/base/cli";

/** The program's version. */
export const VERSION = packageVersion("../../package.json", import.meta.url);
