/** One password per line. A line of white space is none. */
export const passwordsIn = (text = ""): readonly string[] => text.split(/\r?\n/).filter((line) => line.trim() !== "");
