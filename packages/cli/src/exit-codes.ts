/** The exit code of the cluster's process if another cluster uses the folder, or is starting or stopping in it. */
export const FOLDER_IN_USE = 75;

/** The exit code of a drill that could not tell whether the promises held. */
export const NO_VERDICT = 3;
