import { HASHES, LISTS, PLACES, SETS, SORTED_SETS } from "./collections.ts";
import { FLUSHES, KEYS } from "./keys.ts";
import { SCRIPTS, SERVER } from "./sessions.ts";
import { STREAMS } from "./streams.ts";
import { HYPERLOGLOGS, SHORT_STRINGS, STRINGS, TEXTS } from "./strings.ts";
import type { Table } from "./template.ts";

export const TABLES: readonly Table[] = [
  SHORT_STRINGS,
  STRINGS,
  TEXTS,
  HYPERLOGLOGS,
  HASHES,
  SETS,
  LISTS,
  SORTED_SETS,
  PLACES,
  STREAMS,
  KEYS,
  FLUSHES,
  SCRIPTS,
  SERVER,
];
