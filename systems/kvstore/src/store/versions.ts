/**
 * @format kvstore: Guarded entries of `log/`
 * A member stops at an operation that it does not know. So each member reports its version to the primary, which
 * refuses operations that an older member would not understand.
 * @since preview 2: `restore --replace`; changes of collections, function libraries and users; scripts from SCRIPT
 * LOAD. FLUSHALL and FLUSHDB are refused only while an older member is connected.
 * @since 0.1.0: a stream's consumers and pending entries, loaded from a Redis dump or by RESTORE; the check for keys
 * that occur in several dumps.
 * @since 0.1.0: operations in databases other than 0; MOVE; SWAPDB; COPY into another database.
 * @since 0.1.0: HEXPIRE, HPEXPIRE, HEXPIREAT, HPEXPIREAT and HPERSIST; changes of a shard's slots; rows moved between
 * shards.
 * @since 0.2.0: the commands of Redis 8 and Valkey 9. An existing command that uses a new option is logged under a name
 * such as `xadd-v2`.
 * @since 0.2.0: setting the store's time back; a restored shard's adoption of lost slots (operation 40); splitting
 * strings (49); the steps of a live migration (50).
 * @since 0.4.0: resuming and suspending the upload of a restore (operations 41 and 42), and the `mark` that follows
 * each uploaded part's number.
 * @since 0.5.0: the `confirm` step in changing a shard's slots.
 */

export const STAGED_RESTORE_VERSION = 1;
export const COLLECTIONS_VERSION = 2;
/** Function libraries, and users (metadata.ts). */
export const METADATA_VERSION = 3;
/** Scripts that clients have loaded (metadata.ts). */
export const LOADED_SCRIPTS_VERSION = 4;
/** Databases other than 0 (databases/directory.ts). */
export const DATABASES_VERSION = 5;
/** The commands of Redis 7.4, eviction, and slots that belong to shards. */
export const SHARDS_VERSION = 6;
/** Setting the store's time back (clock.ts). */
export const INTEGRITY_VERSION = 7;
/** A restored shard adopts the slots of a lost one (staged-restore.ts). */
export const ADOPTION_VERSION = 8;
/** Strings in pieces (collections/strings.ts). */
export const SPLIT_STRINGS_VERSION = 9;
/** A live migration from Redis (import-steps.ts). */
export const IMPORT_VERSION = 10;
/** CONFIG values and the stamps of settings (settings.ts), which the FLUSHALL of earlier versions would remove. */
export const SETTINGS_VERSION = 11;
/** The data commands of Redis 8 and Valkey 9 (edits.ts). */
export const REDIS_8_VERSION = 12;
/** An upload outlives its client and its primary (staged-restore.ts). */
export const RESUMABLE_RESTORE_VERSION = 13;
/** A shard on old disks has its slots confirmed (shards/confirm.ts). */
export const CONFIRMATION_VERSION = 14;
export const COMMANDS_VERSION = CONFIRMATION_VERSION;
