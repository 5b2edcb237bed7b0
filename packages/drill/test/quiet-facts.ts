/** What a drill has seen if nothing was wrong. */
export const quietFacts = {
  system: "store",
  cluster: "embedded cluster",
  startedAt: "2027-01-01T00:00:00.000Z",
  durationMs: 1000,
  seed: 1,
  clients: 1,
  mix: {},
  faults: [],
  skipped: [],
  downtime: [],
  operations: { reads: 1, writes: 1, refused: 0, unknown: 0 },
  lost: [],
  unread: [],
  isLinearizable: true,
  badHistory: [],
  slices: [],
};
