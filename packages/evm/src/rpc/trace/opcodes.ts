/** The names of the EVM's instructions, as in geth. */
const groups: readonly (readonly [first: number, names: string])[] = [
  [0x00, "STOP ADD MUL SUB DIV SDIV MOD SMOD ADDMOD MULMOD EXP SIGNEXTEND"],
  [0x10, "LT GT SLT SGT EQ ISZERO AND OR XOR NOT BYTE SHL SHR SAR CLZ"],
  [0x20, "KECCAK256"],
  [0x30, "ADDRESS BALANCE ORIGIN CALLER CALLVALUE CALLDATALOAD CALLDATASIZE CALLDATACOPY"],
  [0x38, "CODESIZE CODECOPY GASPRICE EXTCODESIZE EXTCODECOPY RETURNDATASIZE RETURNDATACOPY EXTCODEHASH"],
  [0x40, "BLOCKHASH COINBASE TIMESTAMP NUMBER DIFFICULTY GASLIMIT CHAINID SELFBALANCE BASEFEE BLOBHASH BLOBBASEFEE"],
  [0x50, "POP MLOAD MSTORE MSTORE8 SLOAD SSTORE JUMP JUMPI PC MSIZE GAS JUMPDEST TLOAD TSTORE MCOPY PUSH0"],
  [0x60, Array.from({ length: 32 }, (_, i) => `PUSH${i + 1}`).join(" ")],
  [0x80, Array.from({ length: 16 }, (_, i) => `DUP${i + 1}`).join(" ")],
  [0x90, Array.from({ length: 16 }, (_, i) => `SWAP${i + 1}`).join(" ")],
  [0xa0, "LOG0 LOG1 LOG2 LOG3 LOG4"],
  [0xf0, "CREATE CALL CALLCODE RETURN DELEGATECALL CREATE2"],
  [0xfa, "STATICCALL"],
  [0xfd, "REVERT INVALID SELFDESTRUCT"],
];

const names: ReadonlyMap<number, string> = new Map(
  groups.flatMap(([first, text]) => text.split(" ").map((name, i) => [first + i, name] as const)),
);

export const opcodeName = (opcode: number): string =>
  names.get(opcode) ?? `opcode 0x${opcode.toString(16)} not defined`;

export const opcodes = {
  create: 0xf0,
  call: 0xf1,
  callcode: 0xf2,
  delegatecall: 0xf4,
  create2: 0xf5,
  staticcall: 0xfa,
  selfdestruct: 0xff,
  balance: 0x31,
  extcodesize: 0x3b,
  extcodecopy: 0x3c,
  extcodehash: 0x3f,
  sload: 0x54,
  sstore: 0x55,
  log0: 0xa0,
  log4: 0xa4,
} as const;

export const logOpcodes: ReadonlySet<number> = new Set([0, 1, 2, 3, 4].map((topics) => opcodes.log0 + topics));
