// SPDX-License-Identifier: Apache-2.0
pragma solidity ^0.8.24;

interface IERC20 {
    function balanceOf(address account) external view returns (uint256);
    function transfer(address to, uint256 amount) external returns (bool);
    function transferFrom(address from, address to, uint256 amount) external returns (bool);
}

/// Ethereum's side of the bridge: takes tBTC and numbers what it took, without a gap. Validators mint the same amount of BTC
/// for the recipient on their chain, in the order of these numbers.
///
/// Who sends BTC back gets tBTC from here, once more than two thirds of the validators have signed for it. Nobody else can
/// take anything out: there is no owner, and only the validators themselves can hand over to others.
///
/// Signatures are EIP-712's. Their domain names this contract, this chain and, as its salt, the validators' chain.
contract BitcoinBridge {
    /// What somebody sent back. Its number is that of the validators' chain.
    struct AssetsUnlocked {
        uint256 unlockSequenceNumber;
        /// 20 bytes: an address on Ethereum.
        bytes recipient;
        address token;
        uint256 amount;
        /// 0: Ethereum.
        uint8 chain;
    }

    event AssetsLocked(uint256 indexed sequenceNumber, address indexed recipient, uint256 tbtcAmount);
    event AssetsUnlockConfirmed(
        uint256 indexed unlockSequenceNumber, bytes indexed recipient, address indexed token, uint256 amount, uint8 chain
    );
    event HandedOver(address[] validators, uint256 asOf);

    error AmountBelowMinTBTCAmount();
    error RecipientIsZeroAddress();
    error RecipientHasNoKey();
    error TBTCTokenIsZeroAddress();
    error TransferFailed();
    error ValidatorAlreadyExists(address validator);
    error AlreadyConfirmedUnlock(uint256 unlockSequenceNumber);
    error InvalidToken(address token);
    error InvalidChain(uint8 chain);
    error InvalidEthereumRecipient();
    error InvalidSignaturesCount(uint256 signaturesCount);
    error MalformedSignaturesVector();
    error NotBridgeValidator(address signer);
    error UnsortedSigners();
    error UnsortedValidators();
    error NoValidators();
    error OutdatedHandover(uint256 asOf);

    /// Less is not worth a place in a validator's vote.
    uint256 public constant minTBTCAmount = 0.001 ether;
    uint256 private constant SIGNATURE_BYTES = 65;
    bytes32 private constant DOMAIN =
        keccak256("EIP712Domain(string name,string version,uint256 chainId,address verifyingContract,bytes32 salt)");
    bytes32 private constant WITHDRAWAL = keccak256("Withdrawal(uint256 number,address recipient,uint256 amount)");
    bytes32 private constant HANDOVER = keccak256("Handover(address[] validators,uint256 asOf)");

    IERC20 public immutable tbtcToken;
    /// The EVM chain id of the validators' chain.
    uint256 public immutable mezoChainId;
    /// Number of the last lock; the first one is 1.
    uint256 public sequence;
    mapping(address => bool) public isBridgeValidator;
    /// What was paid under each number: the hash of the recipient's hash and the amount. A chain that was restored from a
    /// backup can give a number to another withdrawal, which must not pass for paid.
    mapping(uint256 => bytes32) public payoutOf;
    /// `asOf` of the last handover.
    uint256 public validatorsAsOf;
    address[] private current;

    /// `first`: the validators' accounts. Without any, nothing can ever be taken out.
    constructor(IERC20 token, address[] memory first, uint256 chainId) {
        if (address(token) == address(0)) revert TBTCTokenIsZeroAddress();
        tbtcToken = token;
        mezoChainId = chainId;
        appoint(first);
    }

    function validators() external view returns (address[] memory) {
        return current;
    }

    /// How many validators must sign: more than two thirds.
    function attestationThreshold() public view returns (uint256) {
        return (current.length * 2) / 3 + 1;
    }

    function confirmedUnlocks(uint256 number) public view returns (bool) {
        return payoutOf[number] != 0;
    }

    /// Locks the caller's tBTC, which the caller has approved before.
    function bridgeTBTC(uint256 amount, address recipient) external {
        if (amount < minTBTCAmount) revert AmountBelowMinTBTCAmount();
        if (recipient == address(0)) revert RecipientIsZeroAddress();
        if (hasNoKey(recipient)) revert RecipientHasNoKey();
        // The number is taken before the token is called: a token that calls back in can't get the same one.
        uint256 sequenceNumber = ++sequence;
        if (!tbtcToken.transferFrom(msg.sender, address(this), amount)) revert TransferFailed();
        emit AssetsLocked(sequenceNumber, recipient, amount);
    }

    /// Pays out what enough validators have signed for. Anybody may call it. `signatures`: r, s and v of each, in the order
    /// of the signers' addresses.
    function attestBridgeOutWithSignatures(AssetsUnlocked calldata entry, bytes calldata signatures) external {
        uint256 number = entry.unlockSequenceNumber;
        if (confirmedUnlocks(number)) revert AlreadyConfirmedUnlock(number);
        if (entry.token != address(tbtcToken)) revert InvalidToken(entry.token);
        if (entry.chain != 0) revert InvalidChain(entry.chain);
        if (entry.recipient.length != 20) revert InvalidEthereumRecipient();
        address recipient = address(bytes20(entry.recipient));
        address[] memory signers = signersOf(keccak256(abi.encode(WITHDRAWAL, number, recipient, entry.amount)), signatures);
        for (uint256 i = 0; i < signers.length; i++) {
            if (!isBridgeValidator[signers[i]]) revert NotBridgeValidator(signers[i]);
        }
        requireEnough(signers);
        payoutOf[number] = keccak256(abi.encode(keccak256(entry.recipient), entry.amount));
        if (!tbtcToken.transfer(recipient, entry.amount)) revert TransferFailed();
        emit AssetsUnlockConfirmed(number, entry.recipient, entry.token, entry.amount, entry.chain);
    }

    /// Replaces the validators by `next`, in rising order. More than two thirds of the present ones must have signed, and
    /// as many of the next: coins are never handed over to keys that nobody uses. `asOf` is a time of the validators'
    /// chain, and must rise, so that no earlier signature brings former validators back. Anybody may call it.
    function handOver(address[] calldata next, uint256 asOf, bytes calldata signatures) external {
        if (asOf <= validatorsAsOf) revert OutdatedHandover(asOf);
        if (next.length == 0) revert NoValidators();
        for (uint256 i = 1; i < next.length; i++) {
            if (next[i] <= next[i - 1]) revert UnsortedValidators();
        }
        bytes32 message = keccak256(abi.encode(HANDOVER, keccak256(abi.encodePacked(next)), asOf));
        address[] memory signers = signersOf(message, signatures);
        requireEnough(signers);
        appoint(next);
        requireEnough(signers);
        validatorsAsOf = asOf;
        emit HandedOver(next, asOf);
    }

    /// Addresses from which nobody could spend on the validators' chain: Ethereum's precompiles, that chain's own, and
    /// the two that a depositor has at hand.
    function hasNoKey(address account) private view returns (bool) {
        uint160 prefix = uint160(account) >> 16;
        return prefix == 0 || prefix == 0x7b7c << 128 || account == address(this) || account == address(tbtcToken);
    }

    function appoint(address[] memory next) private {
        for (uint256 i = 0; i < current.length; i++) {
            isBridgeValidator[current[i]] = false;
        }
        for (uint256 i = 0; i < next.length; i++) {
            if (isBridgeValidator[next[i]]) revert ValidatorAlreadyExists(next[i]);
            isBridgeValidator[next[i]] = true;
        }
        current = next;
    }

    function requireEnough(address[] memory signers) private view {
        uint256 count = 0;
        for (uint256 i = 0; i < signers.length; i++) {
            if (isBridgeValidator[signers[i]]) count++;
        }
        if (count < attestationThreshold()) revert InvalidSignaturesCount(count);
    }

    function signersOf(bytes32 message, bytes calldata signatures) private view returns (address[] memory signers) {
        if (signatures.length % SIGNATURE_BYTES != 0) revert MalformedSignaturesVector();
        bytes32 domain =
            keccak256(abi.encode(DOMAIN, keccak256("BitcoinBridge"), keccak256("2"), block.chainid, this, mezoChainId));
        bytes32 digest = keccak256(abi.encodePacked("\x19\x01", domain, message));
        signers = new address[](signatures.length / SIGNATURE_BYTES);
        address last = address(0);
        for (uint256 i = 0; i < signers.length; i++) {
            bytes calldata one = signatures[i * SIGNATURE_BYTES:(i + 1) * SIGNATURE_BYTES];
            signers[i] = ecrecover(digest, uint8(one[64]), bytes32(one[:32]), bytes32(one[32:64]));
            // Rising addresses: nobody counts twice, and neither does the 0 of a signature that is not valid.
            if (signers[i] <= last) revert UnsortedSigners();
            last = signers[i];
        }
    }
}
