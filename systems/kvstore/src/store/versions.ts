/**
 * Each member tells the primary which operations it knows, by one of these versions. A member stops at an operation
 * that it does not know, so the primary refuses operations that an older member would not understand.
 */
export const KNOWS_STAGED_RESTORE = 1;
export const KNOWS_COLLECTIONS = 2;
/** Function libraries, and users (metadata.ts). */
export const KNOWS_METADATA = 3;
/** Scripts that clients have loaded (metadata.ts). */
export const KNOWS_LOADED_SCRIPTS = 4;
/** Databases other than 0 (databases/directory.ts). */
export const KNOWS_DATABASES = 5;
/** The commands of Redis 7.4, eviction, and slots that belong to shards. */
export const KNOWS_SHARDS = 6;
export const COMMANDS_VERSION = KNOWS_SHARDS;
