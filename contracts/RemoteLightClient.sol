// SPDX-License-Identifier: Apache-2.0
pragma solidity ^0.8.30;

import {BlockHeader} from "@openzeppelin/contracts/utils/BlockHeader.sol";
import {Memory} from "@openzeppelin/contracts/utils/Memory.sol";
import {Math} from "@openzeppelin/contracts/utils/math/Math.sol";

import {IL1Block} from "./interfaces/IL1Block.sol";
import {ClientState, LightClientConfig} from "./interfaces/ILightClient.sol";
import {IRemoteLightClient, RemoteL1} from "./interfaces/IRemoteLightClient.sol";
import {LightClient} from "./LightClient.sol";
import {StorageProof} from "./libraries/StorageProof.sol";
import {Checkpoint} from "./types/Checkpoint.sol";
import {Domain} from "./types/Domain.sol";

/// @title RemoteLightClient
/// @notice See `IRemoteLightClient`.
contract RemoteLightClient is LightClient, IRemoteLightClient {
    using BlockHeader for *;

    /// @dev The stake table stores committee `id` in this slot plus `id`. See `StakeTable._committees`.
    uint256 private constant COMMITTEES_SLOT = uint256(keccak256(abi.encode(0))) - 1;
    /// @dev Lifting a freeze that L1 does not share requires an L1 block from at least this long after the freeze. That
    /// gives the relayer enough time to submit the evidence to L1.
    uint256 private constant UNSHARED_FREEZE = 1 days;
    /// @dev How old an L1 block may be if it lifts a freeze or brings a resume. An OP Stack chain lags L1 by up to half of this.
    uint256 private constant REVIVAL_AGE_MAX = 1 hours;

    IL1Block public immutable L1_BLOCK;
    address public immutable STAKE_TABLE;
    address public immutable L1_LIGHT_CLIENT;

    /// @inheritdoc IRemoteLightClient
    uint48 public frozenAt;
    /// @dev Packed as in the stake table: the commitment in the high 208 bits, the L1 block number in the low 48.
    mapping(uint64 id => uint256) private _committees;

    /// @inheritdoc IRemoteLightClient
    mapping(bytes32 l1Hash => bool) public isNoted;

    constructor(
        RemoteL1 memory l1,
        LightClientConfig memory config
    ) LightClient(Domain.separator(l1.chainId, l1.stakeTable, config.genesisHash), l1.unbonding, config) {
        L1_BLOCK = l1.l1Block;
        STAKE_TABLE = l1.stakeTable;
        L1_LIGHT_CLIENT = l1.lightClient;
        // Start frozen, because L1 may already have revoked trust in the first committees.
        (_trust.isFrozen, _trust.trustedFrom) = (true, _nextTrusted());
    }

    /* L1 STORAGE PROOFS */

    /// @inheritdoc IRemoteLightClient
    function note() external returns (bytes32 l1Hash) {
        l1Hash = L1_BLOCK.hash();
        isNoted[l1Hash] = true;
        emit L1BlockNoted(l1Hash);
    }

    /// @inheritdoc IRemoteLightClient
    function learn(bytes memory l1Header, bytes[] memory account, uint64 id, bytes[] memory slot) external {
        if (_committees[id] != 0) revert LightClientCommitteeKnown(id);
        bytes32 storageRoot = StorageProof.rootOf(_fieldsOf(l1Header).getStateRoot(), STAKE_TABLE, account);
        uint256 stored = StorageProof.valueOf(storageRoot, COMMITTEES_SLOT + id, slot);

        _committees[id] = stored;
        emit CommitteeLearned(id, uint208(stored >> 48));
    }

    /// @inheritdoc IRemoteLightClient
    function adopt(
        bytes memory l1Header,
        bytes[] memory account,
        bytes[][3] memory slots,
        Checkpoint calldata latest
    ) external {
        _requireNotRetired();
        Memory.Slice[] memory fields = _fieldsOf(l1Header);
        bytes32 storageRoot = StorageProof.rootOf(fields.getStateRoot(), L1_LIGHT_CLIENT, account);
        (ClientState memory l1, Trust memory trust) = _unpack(
            StorageProof.valueOf(storageRoot, 0, slots[0]),
            StorageProof.valueOf(storageRoot, 1, slots[1])
        );
        uint256 l1Time = fields.getTimestamp();
        if (!trust.isRetired && !_isOverruled(l1, trust, l1Time)) {
            l1.freshAt = 0;
            revert LightClientNothingToAdopt(l1, trust.isFrozen, l1Time);
        }
        if (trust.isFrozen && !trust.isRetired) return _adoptFreeze(l1, trust);

        bytes32 last = bytes32(StorageProof.valueOf(storageRoot, 2, slots[2]));
        if (latest.hash() != last) revert LightClientWrongCheckpoint(latest.hash(), last);
        bool isResumed = l1.epochShift != _state.epochShift;
        // L1 may have been frozen again since an older block, and a client that missed the resume cannot tell.
        if (!trust.isRetired && (_trust.isFrozen || isResumed) && l1Time + REVIVAL_AGE_MAX < block.timestamp) {
            revert LightClientL1BlockTooOld(l1Time, block.timestamp - REVIVAL_AGE_MAX);
        }

        // Unless L1 has simply advanced, it may have abandoned blocks that this client accepted. Freezing again also
        // updates `frozenAt`, so that an older proof of L1's state cannot lift the new freeze.
        bool isAhead = l1.height <= _state.height && !(trust.isRetired && last == _last);
        // END-4: L1 may have retired after a fork that this client missed, and nobody can freeze it later.
        bool isForked = trust.isFrozen && !trust.keepsCheckpoints;
        if (isResumed || isAhead || isForked) _freeze();
        _state.epochShift = l1.epochShift;
        (_trust.isFrozen, _trust.keepsCheckpoints, _trust.trustedFrom) = (false, false, trust.trustedFrom);
        _store(last, latest.blockHash, l1.height, Math.min(block.timestamp, l1.freshAt));
        if (trust.isRetired) _retire();
        else _takeOver(l1.committee, l1.height / EPOCH_LENGTH + l1.epochShift);
    }

    /// @dev REMOTE-4: `LightClient` stores `_state` and `_trust` in slots 0 and 1, and Solidity packs from the low-order
    /// bits. A client of release 0.1.0 has zeros above `trustedFrom`.
    function _unpack(uint256 slot0, uint256 slot1) private pure returns (ClientState memory l1, Trust memory trust) {
        (l1.height, l1.epochShift, l1.committee) = (uint48(slot0), uint32(slot0 >> 48), uint32(slot0 >> 80));
        l1.freshAt = uint48(slot0 >> 160);
        (trust.isFrozen, trust.trustedFrom) = (uint8(slot1 >> 160) != 0, uint64(slot1 >> 168));
        (trust.keepsCheckpoints, trust.isRetired) = (uint8(slot1 >> 232) != 0, uint8(slot1 >> 240) != 0);
    }

    function _adoptFreeze(ClientState memory l1, Trust memory trust) private {
        // A resume that this client missed may have abandoned its checkpoints.
        if (trust.keepsCheckpoints && l1.epochShift == _state.epochShift) _revokeTrust(true);
        else _freeze();
        _state.epochShift = l1.epochShift;
    }

    /// @dev REMOTE-3. On L1, only a resume ends a freeze, and a resume increases the epoch shift. A proof from before
    /// the freeze or the resume is therefore rejected.
    function _isOverruled(ClientState memory l1, Trust memory trust, uint256 l1Time) private view returns (bool) {
        ClientState memory own = _state;
        if (l1.epochShift != own.epochShift) return l1.epochShift > own.epochShift;
        if (trust.isFrozen) return !_trust.isFrozen || (_trust.keepsCheckpoints && !trust.keepsCheckpoints);
        if (_trust.isFrozen) return l1Time >= frozenAt + UNSHARED_FREEZE;
        // Compare committees before heights: an outgoing committee may have signed a dead-end block at any height.
        if (l1.committee != own.committee) return l1.committee > own.committee;
        return l1.height > own.height;
    }

    function _fieldsOf(bytes memory l1Header) private view returns (Memory.Slice[] memory) {
        bytes32 l1Hash = keccak256(l1Header);
        if (!isNoted[l1Hash]) revert LightClientL1BlockUnknown(l1Hash);
        return l1Header.parseHeader();
    }

    /* COMMITTEES AND TRUST */

    function _committee(uint64 id) internal view override returns (uint48 createdBlock, uint208 commitment) {
        uint256 stored = _committees[id];
        return (uint48(stored), uint208(stored >> 48));
    }

    /// @dev No committee stays trusted. Only L1 can lift a freeze, and L1 then decides which committees to trust.
    function _nextTrusted() internal pure override returns (uint64) {
        return type(uint64).max;
    }

    function _revokeTrust(bool keepsCheckpoints) internal override {
        super._revokeTrust(keepsCheckpoints);
        frozenAt = uint48(block.timestamp);
    }

    /// @inheritdoc IRemoteLightClient
    function committee(uint64 id) external view returns (uint48 createdBlock, uint208 commitment) {
        return _committee(id);
    }
}
