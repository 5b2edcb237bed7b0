/** The exit code of the cluster's process if another cluster uses the folder, or is starting or stopping in it. */
export const folderInUse = 75;

/** The exit code of a drill that could not tell whether the promises held. */
export const noVerdict = 3;
