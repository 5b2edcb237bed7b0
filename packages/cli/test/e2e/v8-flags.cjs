// Gives the commands and the cluster's own process the flags that its pods get.
if (process.env.CORACLE_V8_FLAGS) require("node:v8").setFlagsFromString(process.env.CORACLE_V8_FLAGS);
