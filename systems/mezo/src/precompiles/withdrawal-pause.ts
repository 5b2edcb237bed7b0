import { type Slots, Word } from "./storage.ts";

/** 1 while withdrawals are paused. `slots` are those of AssetsBridge; the validator pool reads this one too. */
export const withdrawalPauseIn = (slots: Slots): Word => new Word(slots, "out paused");
