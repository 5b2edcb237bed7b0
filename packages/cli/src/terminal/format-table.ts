import { columns } from "@coracle/base/cli";

/** Formats rows as left-aligned columns. They are indented by two spaces and separated by three. */
export const table = (rows: readonly (readonly string[])[]): string => columns(rows, { gap: 3, indent: "  " });
