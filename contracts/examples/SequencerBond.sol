// SPDX-License-Identifier: Apache-2.0
pragma solidity ^0.8.30;

import {IERC20} from "@openzeppelin/contracts/token/ERC20/IERC20.sol";
import {SafeERC20} from "@openzeppelin/contracts/token/ERC20/utils/SafeERC20.sol";
import {BlockHeader} from "@openzeppelin/contracts/utils/BlockHeader.sol";
import {ECDSA} from "@openzeppelin/contracts/utils/cryptography/ECDSA.sol";
import {EIP712} from "@openzeppelin/contracts/utils/cryptography/EIP712.sol";
import {Memory} from "@openzeppelin/contracts/utils/Memory.sol";

import {IGame, IPortal} from "../interfaces/IOpStack.sol";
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
    error SequencerBondAlreadyBroken();
    /// @notice The bond cannot be withdrawn before `required`, which is zero if no withdrawal was requested.
    error SequencerBondTooEarly(uint256 time, uint256 required);

    /// @notice Longer than any dispute game, so that the last signed blocks can still be disproven.
    uint256 public constant WITHDRAWAL_DELAY = 30 days;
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

    /// @notice Pays the bond back to its owner, `WITHDRAWAL_DELAY` after `requestWithdrawal`. Anyone may call it.
    function withdraw() external {
        if (withdrawableAt == 0 || block.timestamp < withdrawableAt) {
            revert SequencerBondTooEarly(block.timestamp, withdrawableAt);
        }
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
    /// the canonical block with that number yet, anyone can start one.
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
        if (!PORTAL.anchorStateRegistry().isGameClaimValid(game)) revert SequencerBondGameInvalid(game);
        Memory.Slice[] memory fields = BlockHeader.parseHeader(header);
        bytes32 canonical = keccak256(header);
        // Version 0 of an output root.
        bytes32 output = keccak256(
            abi.encode(bytes32(0), BlockHeader.getStateRoot(fields), messagePasserRoot, canonical)
        );
        bytes32 claimed = game.rootClaimByChainId(CHAIN_ID);
        if (output != claimed) revert SequencerBondWrongOutput(output, claimed);
        uint64 number = uint64(BlockHeader.getNumber(fields));
        if (blockHash == canonical) revert SequencerBondSameBlock(number, canonical);
        _checkSignature(number, blockHash, signature);
        _break(number);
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
