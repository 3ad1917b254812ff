// SPDX-License-Identifier: Apache-2.0
pragma solidity ^0.8.30;

import {IERC20} from "@openzeppelin/contracts/token/ERC20/IERC20.sol";
import {SafeERC20} from "@openzeppelin/contracts/token/ERC20/utils/SafeERC20.sol";
import {BlockHeader} from "@openzeppelin/contracts/utils/BlockHeader.sol";
import {ECDSA} from "@openzeppelin/contracts/utils/cryptography/ECDSA.sol";
import {EIP712} from "@openzeppelin/contracts/utils/cryptography/EIP712.sol";

import {IGame, IPausable, IPortal} from "../interfaces/IOpStack.sol";
import {SequencerStatement} from "../libraries/SequencerStatement.sol";

/// @notice Immutable deployment settings of a bond.
/// @param token The bond's token: a plain ERC-20 without fees on transfer, rebasing or hooks.
/// @param amount The minimum balance of a fully funded bond.
/// @param sequencer The account that signs blocks.
/// @param owner Gets the bond back. Keep its key separate from the sequencer's.
/// @param beneficiary Gets nine tenths of a slashed bond. If the sequencer controls it, cheating costs next to nothing.
/// @param portal The chain's bridge. Whoever can replace it can also slash the bond.
/// @param chainId The chain's id.
struct SequencerBondConfig {
    IERC20 token;
    uint256 amount;
    address sequencer;
    address owner;
    address beneficiary;
    IPortal portal;
    uint256 chainId;
}

/// @title SequencerBond
/// @notice The bond of an OP Stack chain's sequencer. For each block, the sequencer signs
/// `L2Block(uint64 number,bytes32 hash)` under this contract's EIP-712 domain (name "Crema", version "1"). The
/// signature is binding whether or not Crema has confirmed it (INPUT-1). The bond is slashed if the sequencer signs two
/// blocks with the same number, or a block that is not canonical.
///
/// Send tokens to this address. The whole balance is at stake.
///
/// Anyone may report, and the first reporter is paid. A report in the public mempool can be front-run, so
/// send it privately.
contract SequencerBond is EIP712 {
    using SafeERC20 for IERC20;

    event WithdrawalRequested(uint256 withdrawableAt);
    /// @notice The portal was paused, so the bond stays slashable for longer.
    event WithdrawalPostponed(uint256 withdrawableAt);
    /// @notice The game's block descends from this one.
    event AncestorProven(IGame indexed game, uint64 number, bytes32 blockHash);
    /// @notice The bond was forfeited.
    /// @param number The block number of the offence.
    event BondBroken(uint64 indexed number, address indexed reporter, uint256 amount);

    error SequencerBondConfigInvalid(string field);
    error SequencerBondNotOwner(address caller, address owner);
    error SequencerBondNotSequencer(address signer, address sequencer);
    /// @notice Both signatures are for the same block, or the signed block is canonical.
    error SequencerBondSameBlock(uint64 number, bytes32 blockHash);
    error SequencerBondGameInvalid(IGame game);
    /// @notice The game's claim does not match this block.
    error SequencerBondWrongOutput(bytes32 given, bytes32 claimed);
    /// @notice Each header must be the parent of the one before it, and there must be at least one.
    error SequencerBondNotParent(bytes32 given, bytes32 parent);
    error SequencerBondPaused();
    /// @notice The portal is not paused, or no withdrawal is due within `PAUSE_GRACE`.
    error SequencerBondNothingToPostpone();
    error SequencerBondAlreadyBroken();
    /// @notice The bond cannot be withdrawn before `required`, which is zero if no withdrawal was requested.
    error SequencerBondTooEarly(uint256 time, uint256 required);

    /// @notice Longer than any dispute game, so that the last signed blocks can still be disproven.
    uint256 public constant WITHDRAWAL_DELAY = 30 days;
    /// @notice How long the bond stays after `postponeWithdrawal`.
    uint256 public constant PAUSE_GRACE = 7 days;
    uint256 private constant REPORTER_DIVISOR = 10;

    IERC20 public immutable TOKEN;
    uint256 public immutable AMOUNT;
    address public immutable SEQUENCER;
    address public immutable OWNER;
    address public immutable BENEFICIARY;
    IPortal public immutable PORTAL;
    uint256 public immutable CHAIN_ID;

    bool public isBroken;
    /// @notice When the bond can be withdrawn; zero until the owner requests it.
    uint256 public withdrawableAt;
    /// @notice Whether `proveAncestors` has shown that a game's block descends from this one.
    mapping(IGame game => mapping(bytes32 blockHash => bool)) public isAncestor;

    constructor(SequencerBondConfig memory config) EIP712("Crema", "1") {
        if (config.amount == 0) revert SequencerBondConfigInvalid("amount");
        if (config.sequencer == address(0)) revert SequencerBondConfigInvalid("sequencer");
        if (config.owner == address(0)) revert SequencerBondConfigInvalid("owner");
        address beneficiary = config.beneficiary;
        if (beneficiary == address(0) || beneficiary == config.owner || beneficiary == config.sequencer) {
            revert SequencerBondConfigInvalid("beneficiary");
        }

        TOKEN = config.token;
        AMOUNT = config.amount;
        SEQUENCER = config.sequencer;
        OWNER = config.owner;
        BENEFICIARY = beneficiary;
        PORTAL = config.portal;
        CHAIN_ID = config.chainId;
    }

    /// @notice Whether users may rely on the bond: it is paid in full, not slashed, and the owner has not requested it back.
    function isWhole() external view returns (bool) {
        return !isBroken && withdrawableAt == 0 && TOKEN.balanceOf(address(this)) >= AMOUNT;
    }

    /// @notice Starts the withdrawal. From now on, users must not rely on the bond, but it can still be slashed.
    function requestWithdrawal() external {
        if (msg.sender != OWNER) revert SequencerBondNotOwner(msg.sender, OWNER);
        if (withdrawableAt != 0) revert SequencerBondTooEarly(block.timestamp, withdrawableAt);

        withdrawableAt = block.timestamp + WITHDRAWAL_DELAY;
        emit WithdrawalRequested(withdrawableAt);
    }

    /// @notice While the portal is paused, no game can slash the bond. Anyone may then call this, to have `PAUSE_GRACE`
    /// for a report.
    function postponeWithdrawal() external {
        uint256 until = block.timestamp + PAUSE_GRACE;
        if (withdrawableAt == 0 || withdrawableAt >= until || !_isPaused()) revert SequencerBondNothingToPostpone();

        withdrawableAt = until;
        emit WithdrawalPostponed(until);
    }

    /// @notice Pays the bond back to its owner, `WITHDRAWAL_DELAY` after `requestWithdrawal`. Anyone may call it, unless
    /// the portal is paused.
    function withdraw() external {
        if (withdrawableAt == 0 || block.timestamp < withdrawableAt) {
            revert SequencerBondTooEarly(block.timestamp, withdrawableAt);
        }
        if (_isPaused()) revert SequencerBondPaused();
        // A slashed bond has been paid out, so in that case this only returns tokens that arrived afterwards.
        TOKEN.safeTransfer(OWNER, TOKEN.balanceOf(address(this)));
    }

    /// @notice Slashes the bond if the sequencer signed two blocks with the same number.
    function slashPair(
        uint64 number,
        bytes32 a,
        bytes calldata signatureA,
        bytes32 b,
        bytes calldata signatureB
    ) external {
        if (a == b) revert SequencerBondSameBlock(number, a);
        _checkSignature(number, a, signatureA);
        _checkSignature(number, b, signatureB);
        _break(number);
    }

    /// @notice Slashes the bond if the sequencer signed a block that is not canonical. If there is no dispute game for
    /// exactly that number, use `slashAncestor`.
    /// @param blockHash The block that the sequencer signed.
    /// @param game A game for the canonical block, with a claim that is valid for withdrawals.
    /// @param header The RLP-encoded header of the canonical block. The signed block number is read from it.
    /// @param messagePasserRoot Storage root of the chain's message passer after this block.
    function slashOutput(
        bytes32 blockHash,
        bytes calldata signature,
        IGame game,
        bytes calldata header,
        bytes32 messagePasserRoot
    ) external {
        _checkGame(game);
        _checkOutput(game, header, messagePasserRoot);
        _slashUnlessCanonical(blockHash, signature, header);
    }

    /// @notice Like `slashOutput`, but with a game for any later block. On a chain with permissioned games, the operator
    /// decides which blocks get one.
    /// @param headers RLP-encoded headers, each followed by its parent. The first is the game's block, or one that
    /// `proveAncestors` has reached. The last is the canonical block with the signed number.
    /// @param messagePasserRoot Storage root of the message passer after the game's block.
    function slashAncestor(
        bytes32 blockHash,
        bytes calldata signature,
        IGame game,
        bytes[] calldata headers,
        bytes32 messagePasserRoot
    ) external {
        _slashUnlessCanonical(blockHash, signature, _oldestOf(game, headers, messagePasserRoot));
    }

    /// @notice Remembers the last of these headers, so that a chain that is too long for one transaction can be proven
    /// in several. The arguments are those of `slashAncestor`.
    function proveAncestors(IGame game, bytes[] calldata headers, bytes32 messagePasserRoot) external {
        bytes calldata oldest = _oldestOf(game, headers, messagePasserRoot);

        isAncestor[game][keccak256(oldest)] = true;
        emit AncestorProven(game, uint64(BlockHeader.getNumber(oldest)), keccak256(oldest));
    }

    /// @dev Checks the game each time, because the guardian may have vetoed it since an earlier call.
    function _oldestOf(
        IGame game,
        bytes[] calldata headers,
        bytes32 messagePasserRoot
    ) private view returns (bytes calldata oldest) {
        _checkGame(game);
        if (headers.length == 0) revert SequencerBondNotParent(0, 0);
        oldest = headers[0];
        if (!isAncestor[game][keccak256(oldest)]) _checkOutput(game, oldest, messagePasserRoot);
        for (uint256 i = 1; i < headers.length; ++i) {
            bytes32 parent = BlockHeader.getParentHash(oldest);
            oldest = headers[i];
            if (keccak256(oldest) != parent) revert SequencerBondNotParent(keccak256(oldest), parent);
        }
    }

    function _checkGame(IGame game) private view {
        if (!PORTAL.anchorStateRegistry().isGameClaimValid(game)) revert SequencerBondGameInvalid(game);
    }

    function _checkOutput(IGame game, bytes calldata header, bytes32 messagePasserRoot) private view {
        // Version 0 of an output root.
        bytes32 output = keccak256(
            abi.encode(bytes32(0), BlockHeader.getStateRoot(header), messagePasserRoot, keccak256(header))
        );
        bytes32 claimed = game.rootClaimByChainId(CHAIN_ID);
        if (output != claimed) revert SequencerBondWrongOutput(output, claimed);
    }

    function _slashUnlessCanonical(bytes32 blockHash, bytes calldata signature, bytes calldata canonical) private {
        uint64 number = uint64(BlockHeader.getNumber(canonical));
        if (blockHash == keccak256(canonical)) revert SequencerBondSameBlock(number, blockHash);
        _checkSignature(number, blockHash, signature);
        _break(number);
    }

    /// @dev A portal that cannot answer must not lock the bond forever.
    function _isPaused() private view returns (bool) {
        (bool hasAnswered, bytes memory answer) = address(PORTAL).staticcall(abi.encodeCall(IPausable.paused, ()));
        return hasAnswered && bytes32(answer) != 0;
    }

    function _checkSignature(uint64 number, bytes32 blockHash, bytes calldata signature) private view {
        bytes32 digest = _hashTypedDataV4(SequencerStatement.hash(number, blockHash));
        address signer = ECDSA.recover(digest, signature);
        if (signer != SEQUENCER) revert SequencerBondNotSequencer(signer, SEQUENCER);
    }

    /// @dev INPUT-4: a tenth goes to the reporter, the rest to the beneficiary.
    function _break(uint64 number) private {
        if (isBroken) revert SequencerBondAlreadyBroken();

        isBroken = true;
        uint256 amount = TOKEN.balanceOf(address(this));
        emit BondBroken(number, msg.sender, amount);

        uint256 rewarded = amount / REPORTER_DIVISOR;
        TOKEN.safeTransfer(BENEFICIARY, amount - rewarded);
        TOKEN.safeTransfer(msg.sender, rewarded);
    }
}
