// SPDX-License-Identifier: Apache-2.0
pragma solidity 0.8.39;

/// Locks coins on the source chain. The example has no way back, so they stay here.
contract Vault {
    event Deposited(address indexed recipient, uint256 amount);

    error BadDeposit();

    /// The validators would never approve a deposit above their limit for one window.
    uint256 public immutable maxDeposit;

    constructor(uint256 maxDeposit_) {
        maxDeposit = maxDeposit_;
    }

    function deposit(address recipient) external payable {
        if (recipient == address(0) || msg.value == 0 || msg.value > maxDeposit) revert BadDeposit();
        emit Deposited(recipient, msg.value);
    }
}

/// Pays each deposit once on the target chain, if more than two thirds of the members have signed its release (EIP-712).
contract Payout {
    struct Signature {
        uint8 v;
        bytes32 r;
        bytes32 s;
    }

    event Released(bytes32 indexed depositId, address indexed recipient, uint256 amount);

    error BadMembers();
    error AlreadyPaid();
    error TooFewSignatures();
    error MalleableSignature();
    error NotAMember();
    error SignersNotAscending();
    error PaymentFailed();

    bytes32 private constant DOMAIN_TYPE =
        keccak256("EIP712Domain(string name,string version,uint256 chainId,address verifyingContract)");
    bytes32 private constant RELEASE_TYPE =
        keccak256("Release(uint256 sourceChainId,address vault,bytes32 depositId,address recipient,uint256 amount)");
    /// Half of the order of secp256k1. Each signature has a twin with an s above it (EIP-2).
    uint256 private constant MAX_S = 0x7FFFFFFFFFFFFFFFFFFFFFFFFFFFFFFF5D576E7357A4501DDFE92F46681B20A0;

    uint256 public immutable sourceChainId;
    address public immutable vault;
    uint256 public immutable threshold;
    mapping(address => bool) public isMember;
    mapping(bytes32 => bool) public isPaid;

    constructor(uint256 sourceChainId_, address vault_, address[] memory members) payable {
        if (members.length == 0) revert BadMembers();
        for (uint256 i = 0; i < members.length; i++) {
            // ecrecover gives the zero address for an invalid signature, so that address must not be a member.
            if (members[i] == address(0) || isMember[members[i]]) revert BadMembers();
            isMember[members[i]] = true;
        }
        sourceChainId = sourceChainId_;
        vault = vault_;
        threshold = (2 * members.length) / 3 + 1;
    }

    /// Takes more coins to pay from.
    receive() external payable {}

    /// Anybody may call this. The signatures are sorted by the signer's address, so no member counts twice.
    function release(bytes32 depositId, address recipient, uint256 amount, Signature[] calldata signatures) external {
        if (isPaid[depositId]) revert AlreadyPaid();
        if (signatures.length < threshold) revert TooFewSignatures();
        bytes32 digest = digestOf(depositId, recipient, amount);
        address previous;
        for (uint256 i = 0; i < signatures.length; i++) {
            Signature calldata signature = signatures[i];
            if (uint256(signature.s) > MAX_S) revert MalleableSignature();
            address signer = ecrecover(digest, signature.v, signature.r, signature.s);
            if (!isMember[signer]) revert NotAMember();
            if (signer <= previous) revert SignersNotAscending();
            previous = signer;
        }
        // Set before the call, because the recipient may call this function again.
        isPaid[depositId] = true;
        emit Released(depositId, recipient, amount);
        (bool isSent, ) = recipient.call{value: amount}("");
        if (!isSent) revert PaymentFailed();
    }

    function digestOf(bytes32 depositId, address recipient, uint256 amount) private view returns (bytes32) {
        bytes32 domain = keccak256(
            abi.encode(DOMAIN_TYPE, keccak256("photon-quasar bridge"), keccak256("1"), block.chainid, address(this))
        );
        bytes32 message = keccak256(abi.encode(RELEASE_TYPE, sourceChainId, vault, depositId, recipient, amount));
        return keccak256(abi.encodePacked("\x19\x01", domain, message));
    }
}
