/** The consensus limits that are the same on every network. */
export const COIN = 100_000_000;
/** 21 million coins in satoshis. No amount and no sum of amounts may exceed this. */
export const MAX_MONEY: number = 21_000_000 * COIN;
export const MAX_BLOCK_WEIGHT = 4_000_000;
export const MAX_BLOCK_SIG_OP_COST = 80_000;
export const WITNESS_SCALE_FACTOR = 4;

export const isMoney = (value: number): boolean => value >= 0 && value <= MAX_MONEY;
