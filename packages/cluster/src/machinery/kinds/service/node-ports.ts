export const nodePortRange = { first: 30000, last: 32767 } as const;

/** Why no Service can have this node port; undefined if one can. */
export function nodePortProblem(port: number): string | undefined {
  const { first, last } = nodePortRange;
  return port >= first && port <= last
    ? undefined
    : `provided port is not in the valid range. The range of valid ports is ${first}-${last}`;
}
