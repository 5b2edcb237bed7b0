/**
 * Protects the chain from stopping. More than two thirds of the validators must take part to make a block, and without
 * blocks the validators can't be changed either. So a change is refused if too few validators would be known to work
 * after it. A validator counts as working if it has made a block recently, because all of them take turns.
 */

/**
 * Returns how many blocks a validator may miss before it counts as absent. It has had at least four turns in that time.
 */
export const timeoutBlocksOf = (validators: number): bigint => BigInt(4 * validators + 100);

export interface ValidatorCount {
  readonly all: number;
  /** The number of validators that have made a block recently. */
  readonly working: number;
}

const hasLiveQuorum = ({ all, working }: ValidatorCount): boolean => working * 3 > all * 2;

/**
 * A new validator counts as absent until it has made its first block. If no other validator is absent, it is accepted
 * anyway, because a chain of one or two validators could not grow otherwise.
 */
export const mayJoin = ({ all, working }: ValidatorCount): boolean =>
  all === working || hasLiveQuorum({ all: all + 1, working });

/** An absent validator may always leave, because the others then need fewer votes. */
export const mayLeave = ({ all, working }: ValidatorCount, isWorking: boolean): boolean =>
  all > 1 && (!isWorking || hasLiveQuorum({ all: all - 1, working: working - 1 }));
