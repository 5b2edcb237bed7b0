/** The fee for a size at a given rate, rounded up. In satoshis, virtual bytes, and satoshis per 1000 virtual bytes. */
export const feeAt = (rate: number, vsize: number): number => Math.ceil((rate * vsize) / 1000);
