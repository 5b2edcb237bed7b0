validator: component
sidecar: component
ethereum: component
initResources: resources
validator.replicaCount: { type: integer, minimum: 0, maximum: 1 }
ethereum.replicaCount: { type: integer, minimum: 0, maximum: 1 }
sidecar.perValidator: { type: boolean }
validatorCount: { type: integer, minimum: 1, maximum: 100 }
validatorOverrides:
  propertyNames: { pattern: "^node-[0-9]+$" }
  additionalProperties: { $ref: "#/properties/validator" }
testChain.chainId: { type: string, pattern: "^[a-z]+_[1-9][0-9]*-[1-9][0-9]*$" }
testChain.hardfork: { enum: ["", cancun, prague, osaka] }
rpc.service: { $ref: "#/properties/validator/properties/service" }
rpc.ingress.enabled: { type: boolean }
rpc.wsIngress.enabled: { type: boolean }
secrets.ethereum-sidecar-config: strings
# Former values, which mezo.validatorValues reads.
workloads.mezo-node-0: map
services.mezo-node-0: service
workloads.mezo-node-1: map
services.mezo-node-1: service
workloads.mezo-node-2: map
services.mezo-node-2: service
workloads.mezo-node-3: map
services.mezo-node-3: service
workloads.mezo-node-4: map
services.mezo-node-4: service
