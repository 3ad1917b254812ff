// SPDX-License-Identifier: Apache-2.0
pragma solidity ^0.8.30;

import {Math} from "@openzeppelin/contracts/utils/math/Math.sol";
import {SafeCast} from "@openzeppelin/contracts/utils/math/SafeCast.sol";

import {ClientState, Finalization, ILightClient, LightClientConfig} from "./interfaces/ILightClient.sol";
import {IRetirable} from "./interfaces/IRetirable.sol";
import {CommitteeFiles} from "./libraries/CommitteeFile.sol";
import {Merkle} from "./libraries/Merkle.sol";
import {Certificate} from "./types/Certificate.sol";
import {Checkpoint} from "./types/Checkpoint.sol";
import {CommitteeLib} from "./types/Committee.sol";
import {Domain} from "./types/Domain.sol";
import {Header} from "./types/Header.sol";
import {VoteLib} from "./types/Vote.sol";

/// @title LightClient
/// @notice The logic shared by the light clients on all chains: certificates, checkpoints and freezing. See
/// `ILightClient`. Derived contracts supply the committees.
abstract contract LightClient is ILightClient, IRetirable {
    using SafeCast for uint256;

    /// @param file Keys of the installed committee.
    /// @param isFrozen Whether the client was frozen since the last resume.
    /// @param trustedFrom The lowest committee that is still trusted.
    /// @param keepsCheckpoints Whether proofs work although the client is frozen, because no fork is suspected. A
    /// retirement leaves it as it is, so that other chains can still tell a fork from a stall.
    /// @param isRetired See `IRetirable`.
    /// @param isEnding Whether a last height is set. It is here because `advance` reads this slot anyway.
    struct Trust {
        address file;
        bool isFrozen;
        uint64 trustedFrom;
        bool keepsCheckpoints;
        bool isRetired;
        bool isEnding;
    }

    /// @dev The time left to slash a committee after trust in it ends. The trust period is U minus this margin.
    uint256 private constant TRUST_MARGIN = 7 days;
    uint256 private constant RING_SIZE = 64;
    uint64 internal constant FIRST_COMMITTEE = 1;

    bytes32 public immutable DOMAIN;
    uint256 public immutable TRUST_PERIOD;
    uint48 public immutable EPOCH_LENGTH;
    uint48 public immutable MAX_DRIFT;
    uint48 public immutable RING_INTERVAL;

    // Light clients on other chains read these three with storage proofs, so they must stay in slots 0 to 2.
    ClientState internal _state;
    Trust internal _trust;
    bytes32 internal _last;

    bytes32[RING_SIZE] private _ring;
    mapping(uint208 commitment => address) private _files;

    /// @param domain EIP-712 domain separator of the network's votes, which binds them to L1 and the stake table.
    /// @param unbonding The stake table's unbonding period U, in seconds.
    constructor(bytes32 domain, uint256 unbonding, LightClientConfig memory config) {
        if (config.genesisHash == 0) revert LightClientConfigInvalid("genesisHash");
        if (config.epochLength == 0) revert LightClientConfigInvalid("epochLength");
        if (config.ringInterval == 0) revert LightClientConfigInvalid("ringInterval");
        if (unbonding <= 2 * TRUST_MARGIN) revert LightClientConfigInvalid("unbonding");

        DOMAIN = domain;
        TRUST_PERIOD = unbonding - TRUST_MARGIN;
        EPOCH_LENGTH = config.epochLength;
        MAX_DRIFT = config.maxDrift;
        RING_INTERVAL = config.ringInterval;

        // Treat genesis as fresh. Otherwise an outage could be recorded before the first block reaches this chain.
        (_state.epochShift, _state.freshAt) = (1, uint48(block.timestamp));
        _trust.trustedFrom = FIRST_COMMITTEE;
        _last = Checkpoint(config.genesisHash, Merkle.EMPTY_ROOT, 0).hash();
        emit CheckpointAdvanced(0, config.genesisHash);
    }

    /* COMMITTEE LOOKUP */

    /// @dev Returns the L1 block that created a committee and its commitment, or zeros if the committee is unknown.
    function _committee(uint64 id) internal view virtual returns (uint48 createdBlock, uint208 commitment);

    /// @dev Returns the lowest committee id that would still be trusted if the client froze now.
    function _nextTrusted() internal view virtual returns (uint64);

    /// @dev The next committee must be the newest one that existed in the header's L1 block, so that no committee can
    /// refuse to hand over or choose its successor.
    function _checkHandover(Header calldata header) internal view virtual {
        uint64 next = header.nextCommittee;
        if (next < header.committee) revert LightClientNextCommitteeTooOld(next, header.committee);
        (uint48 createdBlock, ) = _committee(next);
        (uint48 newerBlock, ) = _committee(next + 1);
        bool isCreated = createdBlock != 0 && createdBlock <= header.l1Number;
        if (!isCreated || (newerBlock != 0 && newerBlock <= header.l1Number)) {
            revert LightClientNextCommitteeNotNewest(next, header.l1Number);
        }
    }

    /// @dev Called at the end of `advance`.
    function _afterAdvance() internal virtual {}

    /// @dev Whether the deployment is known to end below this height.
    function _isAboveEnd(uint64) internal view virtual returns (bool) {
        return false;
    }

    /* THE MAIN PATH */

    /// @inheritdoc ILightClient
    function install(
        uint48 createdAt,
        bytes calldata members,
        bytes calldata newKeys,
        uint208[] calldata files,
        bytes calldata places
    ) external returns (uint208 commitment) {
        commitment = CommitteeLib.commitment(createdAt, members);
        address known = _files[commitment];
        if (known != address(0) && CommitteeFiles.load(known).sources <= files.length) {
            revert LightClientAlreadyInstalled(commitment);
        }
        address[] memory sources = new address[](files.length);
        for (uint256 i = 0; i < files.length; ++i) {
            // The file being replaced cannot be a source, because later files could no longer refer to its keys.
            if (files[i] != commitment) sources[i] = _files[files[i]];
            if (sources[i] == address(0)) revert LightClientFileUnknown(files[i]);
        }

        address file = CommitteeFiles.create(createdAt, members, newKeys, sources, places);
        _files[commitment] = file;
        if (known != address(0) && known == _trust.file) _trust.file = file;
        emit CommitteeInstalled(commitment, file);
    }

    /// @inheritdoc ILightClient
    function advance(Header calldata header, Certificate calldata certificate) external {
        _requireNotRetired();
        if (_trust.isFrozen) revert LightClientFrozen();
        _begin();
        ClientState memory current = _state;
        if (block.timestamp >= current.trustedUntil) {
            revert LightClientExpired(current.committee, current.trustedUntil);
        }
        if (header.committee != current.committee) {
            revert LightClientWrongCommittee(header.committee, current.committee);
        }
        if (header.height <= current.height) revert LightClientHeightNotIncreasing(header.height, current.height);
        _checkTime(header);
        bytes32 blockHash = _checkFinal(header, certificate, _trust.file);
        if (header.nextCommittee != 0) _checkHandover(header);

        bytes32 checkpoint = Checkpoint(blockHash, header.history, header.height).hash();
        _store(checkpoint, blockHash, header.height, _freshnessOf(header));
        if (header.nextCommittee != 0 && header.nextCommittee != header.committee) {
            _takeOver(header.nextCommittee, header.epoch + 1);
        }
        _afterAdvance();
    }

    /// @inheritdoc ILightClient
    function isFinal(Header calldata header, Certificate calldata certificate) external view returns (bool) {
        if (_trust.isFrozen || block.timestamp >= _state.trustedUntil) return false;
        if (header.committee != _state.committee || !_isNumbered(header) || _isAboveEnd(header.height)) return false;
        return _isSigned(header, certificate, header.hash(), _trust.file);
    }

    /// @dev Lets the first committee take over, unless it already has.
    function _begin() internal {
        if (_state.committee == 0) _takeOver(FIRST_COMMITTEE, 1);
    }

    /// @dev Does not check expiry. Only the first committee can already have expired here, because every other one is
    /// newer than a committee that is still trusted.
    function _takeOver(uint64 committee, uint64 epoch) internal virtual {
        (address file, uint256 trustedUntil) = _fileAndTrustOf(committee);
        (_state.committee, _state.trustedUntil) = (uint256(committee).toUint32(), uint48(trustedUntil));
        _trust.file = file;
        emit CommitteeTookOver(committee, epoch, trustedUntil);
    }

    /// @dev Stores the latest checkpoint, and also writes it to the ring if the previous ring entry is old enough. The
    /// ring position depends only on the time, so an entry survives at least 63 intervals however often the client
    /// advances.
    function _store(bytes32 checkpoint, bytes32 blockHash, uint64 height, uint256 fresh) internal virtual {
        (_state.height, _state.freshAt) = (uint256(height).toUint48(), uint48(fresh));
        _last = checkpoint;
        if (block.timestamp >= _state.keptAt + RING_INTERVAL) {
            uint256 position = (block.timestamp / RING_INTERVAL) % RING_SIZE;
            _state.keptAt = uint48(block.timestamp);
            _ring[position] = checkpoint;
            emit CheckpointKept(height, position);
        }
        emit CheckpointAdvanced(height, blockHash);
    }

    /* CERTIFICATES */

    function _checkFinal(
        Header calldata header,
        Certificate calldata certificate,
        address file
    ) private view returns (bytes32 blockHash) {
        blockHash = header.hash();
        if (!_isNumbered(header)) revert LightClientMisnumbered(header.height, header.epoch, header.nextCommittee);
        if (!_isSigned(header, certificate, blockHash, file)) revert LightClientCertificateInvalid(blockHash);
    }

    /// @dev FINAL-5.
    function _isNumbered(Header calldata header) private view returns (bool) {
        if (header.height == 0) return false;
        bool isLast = header.height % EPOCH_LENGTH == 0;
        return
            header.epoch == (header.height - 1) / EPOCH_LENGTH + _state.epochShift &&
            isLast == (header.nextCommittee != 0);
    }

    /// @dev Whether a quorum signed `finalize` for this block.
    function _isSigned(
        Header calldata header,
        Certificate calldata certificate,
        bytes32 blockHash,
        address file
    ) private view returns (bool) {
        uint64 view_ = certificate.viewNumber;
        // A handover may be proposed again in later views, unchanged. Every other block becomes final in its own view.
        if (header.nextCommittee == 0 ? view_ != header.viewNumber : view_ < header.viewNumber) return false;
        bytes32 digest = Domain.digest(DOMAIN, VoteLib.hashFinalize(header.epoch, view_, blockHash));
        return CommitteeFiles.load(file).isSigned(certificate, digest);
    }

    function _checkTime(Header calldata header) internal view {
        uint256 latest = block.timestamp + MAX_DRIFT;
        if (header.timestamp / 1000 > latest) revert LightClientFromFuture(header.timestamp / 1000, latest);
    }

    function _freshnessOf(Header calldata header) internal view returns (uint256) {
        return Math.min(block.timestamp, header.timestamp / 1000);
    }

    /// @dev Reverts unless a block's `history` contains `blockHash` at `height`. `size` is that block's own height.
    function _checkHistory(
        bytes32 blockHash,
        uint64 height,
        bytes32 history,
        uint64 size,
        bytes32[] calldata proof
    ) internal pure {
        bytes32 root = Merkle.rootOf(Merkle.leaf(abi.encodePacked(blockHash)), height, size, proof);
        if (root != history) revert LightClientNotInHistory(blockHash, history);
    }

    /* TRUST */

    /// @inheritdoc ILightClient
    function freeze(
        Finalization calldata lower,
        Finalization calldata higher,
        bytes32 other,
        bytes32[] calldata proof
    ) external {
        (Header calldata low, Header calldata high) = (lower.header, higher.header);
        bytes32 lowHash = _checkFinal(low, lower.certificate, _trustedFileOf(low.committee));
        bytes32 highHash = _checkFinal(high, higher.certificate, _trustedFileOf(high.committee));

        bool isFork = low.height == high.height && lowHash != highHash;
        if (low.height < high.height) {
            // A committee must not finalize any block above a handover to a newer committee.
            isFork = low.nextCommittee > high.committee;
            if (!isFork) {
                _checkHistory(other, low.height, high.history, high.height, proof);
                isFork = other != lowHash;
            }
        }
        if (!isFork) revert LightClientNoFork(low.height, high.height);

        _freeze();
    }

    /// @inheritdoc ILightClient
    function freezeForked(
        Checkpoint calldata lower,
        uint256 lowerPosition,
        Checkpoint calldata higher,
        uint256 higherPosition,
        bytes32 other,
        bytes32[] calldata proof
    ) external {
        _checkStored(lower, lowerPosition);
        _checkStored(higher, higherPosition);
        _checkHistory(other, lower.height, higher.history, higher.height, proof);
        if (other == lower.blockHash) revert LightClientNoFork(lower.height, higher.height);

        _freeze();
    }

    function _checkStored(Checkpoint calldata checkpoint, uint256 position) private view {
        bytes32 stored = checkpointAt(position);
        if (checkpoint.hash() != stored) revert LightClientWrongCheckpoint(checkpoint.hash(), stored);
    }

    /// @dev FINAL-2: revokes trust in all existing committees, and deletes all checkpoints except `_last`.
    function _freeze() internal virtual {
        _revokeTrust(false);
        delete _ring;
    }

    /// @dev Freezes the client, and deletes nothing.
    function _revokeTrust(bool keepsCheckpoints) internal virtual {
        _requireNotRetired();
        (_trust.isFrozen, _trust.keepsCheckpoints, _trust.trustedFrom) = (true, keepsCheckpoints, _nextTrusted());
        emit LightClientFroze(_state.committee);
    }

    /// @dev END-2. Trust in the committee ends too, so contracts and programs that only know of expiry stop as well.
    function _retire() internal {
        _trust.isRetired = true;
        _state.trustedUntil = uint48(Math.min(_state.trustedUntil, block.timestamp));
        emit LightClientRetired(_state.height);
    }

    function _requireNotRetired() internal view {
        if (_trust.isRetired) revert LightClientEnded(_state.height);
    }

    /// @dev Reverts unless the committee is installed and trusted.
    function _trustedFileOf(uint64 committee) internal view returns (address) {
        (address file, uint256 trustedUntil) = _fileAndTrustOf(committee);
        if (block.timestamp >= trustedUntil) revert LightClientExpired(committee, trustedUntil);
        return file;
    }

    /// @dev Reverts if the committee is not installed. `trustedUntil` is zero if trust in it was revoked.
    function _fileAndTrustOf(uint64 committee) internal view returns (address file, uint256 trustedUntil) {
        (, uint208 commitment) = _committee(committee);
        file = _files[commitment];
        if (file == address(0)) revert LightClientNotInstalled(committee);
        if (committee >= _trust.trustedFrom) trustedUntil = CommitteeFiles.load(file).createdAt + TRUST_PERIOD;
    }

    /* VIEWS */

    /// @inheritdoc ILightClient
    function checkpointAt(uint256 position) public view returns (bytes32) {
        if (position < RING_SIZE) return _ring[position];
        bool isKept = !_trust.isFrozen || _trust.keepsCheckpoints || _trust.isRetired;
        return position == RING_SIZE && isKept ? _last : bytes32(0);
    }

    /// @inheritdoc ILightClient
    function isLive(uint256 maxAge) external view returns (bool) {
        return !_trust.isFrozen && block.timestamp < _state.trustedUntil && block.timestamp - _state.freshAt <= maxAge;
    }

    /// @inheritdoc ILightClient
    function freshAt() external view returns (uint256) {
        return _state.freshAt;
    }

    /// @inheritdoc ILightClient
    function lastHash() external view returns (bytes32) {
        return _last;
    }

    /// @inheritdoc ILightClient
    function state() external view returns (ClientState memory) {
        return _state;
    }

    /// @inheritdoc ILightClient
    function isFrozen() external view returns (bool) {
        return _trust.isFrozen;
    }

    /// @inheritdoc IRetirable
    function isRetired() external view returns (bool) {
        return _trust.isRetired;
    }

    /// @inheritdoc ILightClient
    function trustedFrom() external view returns (uint64) {
        return _trust.trustedFrom;
    }

    /// @inheritdoc ILightClient
    function fileOf(uint208 commitment) external view returns (address) {
        return _files[commitment];
    }
}
