sequencer: component
node: component
prover: component
signer: component
bitcoin: component
initResources: resources
bitcoin.replicaCount: { type: integer, minimum: 0, maximum: 1 }
bitcoin.url: { type: string, pattern: "^$|^https?://" }
bitcoin.password: { type: string, pattern: "^$|\\S" }
signer.token: { type: string, pattern: "^$|\\S" }
secrets.bitcoin-rpc: strings
secrets.mojave-signer-token: strings
secrets.sequencer-members: strings
secrets.sequencer-secrets: strings
