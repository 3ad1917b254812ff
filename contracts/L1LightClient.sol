// SPDX-License-Identifier: Apache-2.0
pragma solidity ^0.8.30;

import {Math} from "@openzeppelin/contracts/utils/math/Math.sol";
import {SafeCast} from "@openzeppelin/contracts/utils/math/SafeCast.sol";
import {Checkpoints} from "@openzeppelin/contracts/utils/structs/Checkpoints.sol";

import {AppliedResume, IL1LightClient, PendingResume} from "./interfaces/IL1LightClient.sol";
import {LightClientConfig} from "./interfaces/ILightClient.sol";
import {IStakeTable} from "./interfaces/IStakeTable.sol";
import {LightClient} from "./LightClient.sol";
import {CommitteeFiles} from "./libraries/CommitteeFile.sol";
import {DayLog} from "./libraries/DayLog.sol";
import {Certificate} from "./types/Certificate.sol";
import {Checkpoint} from "./types/Checkpoint.sol";
import {CommitteeLib} from "./types/Committee.sol";
import {Domain} from "./types/Domain.sol";
import {Header} from "./types/Header.sol";
import {Resume} from "./types/Resume.sol";
import {Retire} from "./types/Retire.sol";

/// @title L1LightClient
/// @notice See `IL1LightClient`.
contract L1LightClient is LightClient, IL1LightClient {
    using Checkpoints for Checkpoints.Trace208;
    using SafeCast for uint256;

    /// @inheritdoc IL1LightClient
    uint256 public constant RESUME_DELAY = 4 days;
    /// @inheritdoc IL1LightClient
    /// @dev A day until the next committee, this period and `RESUME_DELAY` leave six hours of a week for signing the resume.
    uint256 public constant STALL_PERIOD = 42 hours;

    uint256 private constant RESUME_EPOCHS_MAX = 65_536;
    /// @dev Gives the network time to hand over to a committee without the slashed members.
    uint256 private constant SLASHED_GRACE = 1 days;
    /// @dev The client is down while its latest checkpoint is older than this.
    uint256 private constant FRESH_PERIOD = 1 days;

    /// @inheritdoc IL1LightClient
    IStakeTable public immutable STAKE_TABLE;

    PendingResume private _pending;
    /// @dev Time => first epoch of the committee that took over.
    Checkpoints.Trace208 private _epochs;
    /// @inheritdoc IL1LightClient
    uint64 public lastHeight = type(uint64).max;
    uint48 private _frozenAt;
    /// @dev The days on which the client was down. The current downtime is added when it ends.
    DayLog private _downDays;
    AppliedResume[] private _resumes;

    constructor(
        IStakeTable stakeTable,
        LightClientConfig memory config
    )
        LightClient(
            Domain.separator(block.chainid, address(stakeTable), config.genesisHash),
            stakeTable.UNBONDING(),
            config
        )
    {
        STAKE_TABLE = stakeTable;
    }

    /* COMMITTEES OF THE STAKE TABLE */

    function _committee(uint64 id) internal view override returns (uint48 createdBlock, uint208 commitment) {
        return STAKE_TABLE.committee(id);
    }

    function _nextTrusted() internal view override returns (uint64) {
        return STAKE_TABLE.committeeCount() + 1;
    }

    function _checkHandover(Header calldata header) internal view override {
        if (header.l1Number > block.number) revert LightClientAnchorFromFuture(header.l1Number, block.number);
        super._checkHandover(header);
    }

    function _takeOver(uint64 committee, uint64 epoch) internal override {
        super._takeOver(committee, epoch);
        _epochs.push(uint48(block.timestamp), epoch);
    }

    /* FREEZE */

    /// @inheritdoc IL1LightClient
    function freezeSlashed(uint48 createdAt, bytes calldata members) external {
        _requireRunning();
        _checkMembers(_state.committee, createdAt, members);
        uint256 slashedWeight;
        uint256 totalWeight;
        for (uint256 i = 0; i < CommitteeLib.size(members); ++i) {
            (uint32 id, uint16 weight, ) = CommitteeLib.memberAt(members, i);
            uint256 slashedAt = STAKE_TABLE.slashedAt(id);
            if (slashedAt != 0 && block.timestamp > slashedAt + SLASHED_GRACE) slashedWeight += weight;
            totalWeight += weight;
        }
        if (3 * slashedWeight < totalWeight) revert LightClientTooFewSlashed(slashedWeight, totalWeight);

        _freeze();
    }

    /// @inheritdoc IL1LightClient
    function freezeStalled(uint64 committee, uint48 createdAt, bytes calldata members) external {
        // A halted client may have a pending resume, which a freeze would cancel.
        _requireRunning();
        if (committee <= _state.committee) revert LightClientCommitteeNotNewer(committee, _state.committee);
        _checkMembers(committee, createdAt, members);
        if (block.timestamp < createdAt + STALL_PERIOD) revert LightClientNotStalled(createdAt + STALL_PERIOD);

        _revokeTrust(true);
    }

    function _revokeTrust(bool keepsCheckpoints) internal override {
        _logDowntime();
        super._revokeTrust(keepsCheckpoints);
        _frozenAt = uint48(block.timestamp);
        delete _pending;
    }

    /// @dev Reverts unless the client can advance.
    function _requireRunning() private {
        _requireNotRetired();
        if (_trust.isFrozen) revert LightClientFrozen();
        _begin();
        if (block.timestamp >= _state.trustedUntil) revert LightClientExpired(_state.committee, _state.trustedUntil);
    }

    function _checkMembers(uint64 committee, uint48 createdAt, bytes calldata members) private view {
        uint208 given = CommitteeLib.commitment(createdAt, members);
        (, uint208 commitment) = _committee(committee);
        if (given != commitment) revert LightClientWrongMembers(given, commitment);
    }

    /* RESUME */

    /// @inheritdoc IL1LightClient
    function resume(
        uint64 epoch,
        Header calldata from,
        uint64 committee,
        Certificate calldata certificate,
        Checkpoint calldata latest,
        bytes32[] calldata proof
    ) external {
        _requireHalted();
        address file = _checkResumeCommittee(committee, epoch);
        uint256 least = from.height / EPOCH_LENGTH + _state.epochShift + 1;
        if (epoch < least || epoch >= least + RESUME_EPOCHS_MAX) {
            revert LightClientResumeEpochOutOfBounds(epoch, least, least + RESUME_EPOCHS_MAX - 1);
        }
        if (from.height > lastHeight) revert LightClientAboveLastHeight(from.height, lastHeight);
        _checkTime(from);
        bytes32 blockHash = from.hash();
        if (latest.hash() != _last) revert LightClientWrongCheckpoint(latest.hash(), _last);
        if (blockHash != latest.blockHash) {
            _checkHistory(latest.blockHash, latest.height, from.history, from.height, proof);
        }
        bytes32 digest = Domain.digest(DOMAIN, Resume(epoch, blockHash, committee).hash());
        if (!CommitteeFiles.load(file).isSigned(certificate, digest)) {
            revert LightClientCertificateInvalid(blockHash);
        }

        // Confirming a pending resume does not restart its delay. Otherwise an attacker could collect certificates from
        // several committees, post one every four days, and stall the network until they run out.
        bool isConfirmed = epoch == _pending.epoch && blockHash == _pending.blockHash;
        uint256 applicableAt = isConfirmed ? _pending.applicableAt : block.timestamp + RESUME_DELAY;
        _pending = PendingResume({
            committee: committee,
            epoch: epoch,
            applicableAt: uint48(applicableAt),
            height: uint256(from.height).toUint48(),
            freshAt: uint48(_freshnessOf(from)),
            blockHash: blockHash,
            checkpoint: Checkpoint(blockHash, from.history, from.height).hash()
        });
        emit ResumeProposed(epoch, committee, blockHash, applicableAt);
    }

    /// @inheritdoc IL1LightClient
    function applyResume() external {
        PendingResume memory pending = _pending;
        if (pending.committee == 0) revert LightClientNoPendingResume();
        if (block.timestamp < pending.applicableAt) revert LightClientResumeNotDue(pending.applicableAt);
        uint64 newest = STAKE_TABLE.committeeCount();
        _trustedFileOf(newest);

        delete _pending;
        _state.epochShift = uint256(pending.epoch - pending.height / EPOCH_LENGTH).toUint32();
        _store(pending.checkpoint, pending.blockHash, pending.height, pending.freshAt);
        (_trust.isFrozen, _trust.keepsCheckpoints, _trust.trustedFrom) = (false, false, newest);
        _takeOver(newest, pending.epoch);
        _resumes.push(AppliedResume(pending.epoch, newest, pending.height, pending.blockHash));
        emit ResumeApplied(pending.epoch, newest, pending.blockHash);
        _afterAdvance();
    }

    /// @dev Reverts while the client can still advance.
    function _requireHalted() private {
        _requireNotRetired();
        if (_trust.isFrozen) return;
        _begin();
        if (block.timestamp < _state.trustedUntil) revert LightClientStillTrusted(_state.trustedUntil);
    }

    /// @dev FINAL-4: members of an old committee can neither rush nor block a newer one.
    function _checkResumeCommittee(uint64 committee, uint64 epoch) private view returns (address file) {
        if (committee <= _state.committee) revert LightClientCommitteeNotNewer(committee, _state.committee);
        file = _trustedFileOf(committee);
        PendingResume memory pending = _pending;
        if (committee < pending.committee || (committee == pending.committee && epoch <= pending.epoch)) {
            revert LightClientResumeSuperseded(pending.committee, pending.epoch);
        }
    }

    /* RETIREMENT */

    /// @inheritdoc IL1LightClient
    function retire(uint64 height, uint64 committee, Certificate calldata certificate) external {
        _requireNotRetired();
        if (!_trust.isFrozen) _begin();
        if (height >= lastHeight) revert LightClientAboveLastHeight(height, lastHeight);
        bool isHalted = _trust.isFrozen || block.timestamp >= _state.trustedUntil;
        bool isValid = isHalted ? height == _state.height : height >= _state.height && height % EPOCH_LENGTH == 0;
        if (!isValid) revert LightClientLastHeightInvalid(height, _state.height);
        address file = isHalted ? _checkRetiringSuccessor(committee) : _trust.file;
        if (!isHalted && committee != _state.committee) revert LightClientWrongCommittee(committee, _state.committee);
        bytes32 message = Retire(height, committee).hash();
        if (!CommitteeFiles.load(file).isSigned(certificate, Domain.digest(DOMAIN, message))) {
            revert LightClientCertificateInvalid(message);
        }

        (lastHeight, _trust.isEnding) = (height, true);
        delete _pending;
        emit RetirementScheduled(height, committee);
        _afterAdvance();
    }

    /// @dev END-1. The delay gives a committee without the offenders time to propose a resume, which they cannot override.
    function _checkRetiringSuccessor(uint64 committee) private view returns (address) {
        uint256 dueAt = (_trust.isFrozen ? _frozenAt : _state.trustedUntil) + RESUME_DELAY;
        if (block.timestamp < dueAt) revert LightClientRetirementNotDue(dueAt);
        return _checkResumeCommittee(committee, type(uint64).max);
    }

    function _isAboveEnd(uint64 height) internal view override returns (bool) {
        return _trust.isEnding && height > lastHeight;
    }

    function _afterAdvance() internal override {
        if (!_trust.isEnding) return;
        if (_state.height > lastHeight) revert LightClientAboveLastHeight(_state.height, lastHeight);
        if (_state.height == lastHeight) _retire();
    }

    /* DOWNTIME */

    function _store(bytes32 checkpoint, bytes32 blockHash, uint64 height, uint256 fresh) internal override {
        _logDowntime();
        super._store(checkpoint, blockHash, height, fresh);
    }

    /// @dev Must be called before any change that could move `_downFrom` to a later time.
    function _logDowntime() private {
        uint256 from = _downFrom();
        if (from <= block.timestamp) _downDays.add(from / 1 days, block.timestamp / 1 days);
    }

    /// @dev The first second of the current downtime, or of the one that comes unless the client advances.
    function _downFrom() private view returns (uint256 from) {
        from = _state.freshAt + FRESH_PERIOD + 1;
        // No committee is installed before the first block, which has a day to arrive (OUTAGE-2).
        if (_state.trustedUntil != 0) from = Math.min(from, _state.trustedUntil);
        if (_trust.isFrozen) from = Math.min(from, _frozenAt);
    }

    /* VIEWS */

    /// @inheritdoc IL1LightClient
    function wasDown(uint256 day) external view returns (bool) {
        if (day > block.timestamp / 1 days) return _trust.isRetired;
        uint256 from = _downFrom();
        return (from <= block.timestamp && from / 1 days <= day) || _downDays.has(day);
    }

    /// @inheritdoc IL1LightClient
    function resumes() external view returns (AppliedResume[] memory) {
        return _resumes;
    }

    /// @inheritdoc IL1LightClient
    function epochAt(uint48 time) external view returns (uint64) {
        return uint64(_epochs.upperLookupRecent(time));
    }

    /// @inheritdoc IL1LightClient
    function pendingResume() external view returns (PendingResume memory) {
        return _pending;
    }
}
