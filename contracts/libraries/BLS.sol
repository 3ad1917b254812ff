// SPDX-License-Identifier: Apache-2.0
pragma solidity ^0.8.30;

/// @title BLS
/// @notice BLS12-381 multi-signatures in Ethereum's own scheme: keys in G1, signatures in G2, on the precompiles of
/// EIP-2537.
///
/// Points use the EIP-2537 encoding: each coordinate is 64 big-endian bytes, of which the top 16 are zero. A key is
/// `bytes32[4]` (x, y), a signature `bytes32[8]` (x.c0, x.c1, y.c0, y.c1). A *packed* key leaves the zeros out: 96
/// bytes.
///
/// The pairing precompile rejects non-canonical coordinates, points off the curve and points
/// outside the prime-order subgroup; additions check only the curve. A key is known to be in the subgroup because a
/// pairing was computed with it when its possession was proven, and sums of such keys stay there. A signature goes
/// through a pairing each time. No precompile rejects the identity, so it is rejected here.
///
/// A malformed point makes the precompile fail: it burns the gas that it was given (63/64 of what is left),
/// and `BlsPrecompileFailed` is thrown. A well-formed but wrong signature returns false.
library BLS {
    /// @notice A precompile rejected its input, or this chain does not have it.
    error BlsPrecompileFailed(uint256 precompile);

    uint256 internal constant KEY_BYTES = 96;

    uint256 private constant SHA_256 = 0x02;
    uint256 private constant MODEXP = 0x05;
    uint256 private constant G1_ADD = 0x0b;
    uint256 private constant G2_ADD = 0x0d;
    uint256 private constant PAIRING = 0x0f;
    uint256 private constant MAP_TO_G2 = 0x11;

    /// @dev The ciphersuite's tag (draft-irtf-cfrg-bls-signature, section 4.2.3) in two words, followed by its length.
    bytes32 private constant TAG = "BLS_SIG_BLS12381G2_XMD:SHA-256_S";
    bytes32 private constant TAG_END = "SWU_RO_POP_\x2b";

    /// @dev The field modulus, in its upper 128 and lower 256 bits.
    uint256 private constant P_HIGH = 0x1a0111ea397fe69a4b1ba7b6434bacd7;
    uint256 private constant P_LOW = 0x64774b84f38512bf6730d2a0f6b0f6241eabfffeb153ffffb9feffffffffaaab;

    /// @dev The generator of G1, negated.
    bytes private constant NEGATED_GENERATOR =
        hex"0000000000000000000000000000000017f1d3a73197d7942695638c4fa9ac0fc3688c4f9774b905a14e3a3f171bac586c55e83ff97a1aeffb3af00adb22c6bb"
        hex"00000000000000000000000000000000114d1d6855d545a8aa7d76c8cf2e21f267816aef1db507c96655b9d5caac42364e6f38ba0ecb751bad54dcd6b939c2ca";

    /* SIGNATURES */

    /// @notice Verifies a signature by `key` over `digest`. If `key` is a sum of keys that all have proofs of
    /// possession, this verifies that each of them signed.
    function verify(bytes32[4] memory key, bytes32 digest, bytes32[8] calldata signature) internal view returns (bool) {
        if (isZero(key) || _isZero(signature)) return false;
        // e(-g1, signature) * e(key, H(digest)) = 1
        return _pair(bytes.concat(NEGATED_GENERATOR, _bytes(signature), _bytes(key), hashToG2(digest)));
    }

    /// @notice Whether `signature` is the sum of a signature by `first` over one digest and by `second` over the other.
    /// @dev Proves both only if the digests differ and the possession of every key in both sums was proven.
    function verifyBoth(
        bytes32[4] memory first,
        bytes32 firstDigest,
        bytes32[4] memory second,
        bytes32 secondDigest,
        bytes32[8] calldata signature
    ) internal view returns (bool) {
        if (isZero(first) || isZero(second) || _isZero(signature)) return false;
        bytes memory firstPair = bytes.concat(_bytes(first), hashToG2(firstDigest));
        bytes memory secondPair = bytes.concat(_bytes(second), hashToG2(secondDigest));
        return _pair(bytes.concat(NEGATED_GENERATOR, _bytes(signature), firstPair, secondPair));
    }

    /// @dev Whether the product of the pairings is one.
    function _pair(bytes memory pairs) private view returns (bool isOne) {
        bool isAnswered;
        assembly ("memory-safe") {
            isAnswered := staticcall(gas(), PAIRING, add(pairs, 0x20), mload(pairs), 0x00, 0x20)
            isAnswered := and(isAnswered, eq(returndatasize(), 0x20))
            isOne := mload(0x00)
        }
        if (!isAnswered) revert BlsPrecompileFailed(PAIRING);
    }

    /* HASHING TO THE CURVE */

    /// @notice hash_to_curve of RFC 9380 for the suite BLS12381G2_XMD:SHA-256_SSWU_RO_.
    /// @dev Follows the RFC's steps: expand_message_xmd (5.3.1) to 256 bytes, hash_to_field (5.2), two maps, one
    /// addition. The precompile clears the cofactor of each mapped point, while the RFC clears that of their sum. The
    /// results are equal.
    /// @return point A point of G2, 256 bytes.
    function hashToG2(bytes32 digest) internal view returns (bytes memory point) {
        point = new bytes(256);
        bool isAnswered;
        assembly ("memory-safe") {
            // SHA-256 and MODEXP fail only when out of gas, in which case the costlier calls below fail as well.
            let output := add(point, 0x20)
            let buffer := mload(0x40)

            // b_0 = H(64 zeros || digest || I2OSP(256, 2) || I2OSP(0, 1) || tag || I2OSP(length of tag, 1))
            calldatacopy(buffer, calldatasize(), 0x40)
            mstore(add(buffer, 0x40), digest)
            mstore(add(buffer, 0x60), shl(232, 0x010000))
            mstore(add(buffer, 0x63), TAG)
            mstore(add(buffer, 0x83), TAG_END)
            pop(staticcall(gas(), SHA_256, buffer, 143, 0x00, 0x20))
            let b0 := mload(0x00)

            // b_i = H((b_0 xor b_(i - 1)) || I2OSP(i, 1) || tag || ...): the counter comes right before the tag.
            let round := add(buffer, 0x42)
            mstore(round, b0)
            for {
                let i := 1
            } lt(i, 9) {
                i := add(i, 1)
            } {
                mstore8(add(buffer, 0x62), i)
                pop(staticcall(gas(), SHA_256, round, 77, 0x00, 0x20))
                mstore(add(point, shl(5, i)), mload(0x00))
                mstore(round, xor(b0, mload(0x00)))
            }

            // Reduce four 64-byte numbers mod p (MODEXP with exponent 1) to get two elements of the extension field.
            mstore(buffer, 0x40)
            mstore(add(buffer, 0x20), 0x01)
            mstore(add(buffer, 0x40), 0x40)
            mstore8(add(buffer, 0xa0), 0x01)
            mstore(add(buffer, 0xa1), P_HIGH)
            mstore(add(buffer, 0xc1), P_LOW)
            for {
                let i := 0
            } lt(i, 4) {
                i := add(i, 1)
            } {
                let element := add(output, shl(6, i))
                mcopy(add(buffer, 0x60), element, 0x40)
                pop(staticcall(gas(), MODEXP, buffer, 0xe1, element, 0x40))
            }

            isAnswered := staticcall(gas(), MAP_TO_G2, output, 0x80, buffer, 0x100)
            isAnswered := and(isAnswered, eq(returndatasize(), 0x100))
            isAnswered := and(
                staticcall(gas(), MAP_TO_G2, add(output, 0x80), 0x80, add(buffer, 0x100), 0x100),
                isAnswered
            )
            isAnswered := and(staticcall(gas(), G2_ADD, buffer, 0x200, output, 0x100), isAnswered)
        }
        if (!isAnswered) revert BlsPrecompileFailed(MAP_TO_G2);
    }

    /* KEYS */

    /// @notice Adds the packed key at `offset` in `keys` to `sum`. The caller must check the bounds.
    /// @return keyHash The key's identifier: keccak256 of its 96 bytes.
    function addKey(
        bytes32[4] memory sum,
        bytes calldata keys,
        uint256 offset
    ) internal view returns (bytes32 keyHash) {
        uint256 buffer;
        assembly ("memory-safe") {
            buffer := mload(0x40)
            calldatacopy(buffer, add(keys.offset, offset), 96)
        }
        return _addKey(sum, buffer);
    }

    /// @notice Like `addKey`, but reads the key from an account's code. Reading past the end yields zeros, whose hash
    /// matches no key.
    function addKeyOf(bytes32[4] memory sum, address account, uint256 offset) internal view returns (bytes32 keyHash) {
        uint256 buffer;
        assembly ("memory-safe") {
            buffer := mload(0x40)
            extcodecopy(account, buffer, offset, 96)
        }
        return _addKey(sum, buffer);
    }

    /// @dev Uses free memory without allocating it, to avoid paying for memory expansion for each of up to 100 keys.
    function _addKey(bytes32[4] memory sum, uint256 buffer) private view returns (bytes32 keyHash) {
        bool isAnswered;
        assembly ("memory-safe") {
            keyHash := keccak256(buffer, 96)
            let input := add(buffer, 96)
            mcopy(input, sum, 0x80)
            mstore(add(input, 0x80), 0)
            mcopy(add(input, 0x90), buffer, 48)
            mstore(add(input, 0xc0), 0)
            mcopy(add(input, 0xd0), add(buffer, 48), 48)
            isAnswered := staticcall(gas(), G1_ADD, input, 0x100, sum, 0x80)
            isAnswered := and(isAnswered, eq(returndatasize(), 0x80))
        }
        if (!isAnswered) revert BlsPrecompileFailed(G1_ADD);
    }

    function add(bytes32[4] memory a, bytes32[4] memory b) internal view returns (bytes32[4] memory sum) {
        bool isAnswered;
        assembly ("memory-safe") {
            let input := mload(0x40)
            mcopy(input, a, 0x80)
            mcopy(add(input, 0x80), b, 0x80)
            isAnswered := staticcall(gas(), G1_ADD, input, 0x100, sum, 0x80)
            isAnswered := and(isAnswered, eq(returndatasize(), 0x80))
        }
        if (!isAnswered) revert BlsPrecompileFailed(G1_ADD);
    }

    /// @notice Returns a - b. The coordinates of `b` must be canonical, which is true of any sum.
    function subtract(bytes32[4] memory a, bytes32[4] memory b) internal view returns (bytes32[4] memory) {
        if (isZero(b)) return a;
        // No underflow: y is below p, and the borrow of the low words is taken from the high ones.
        unchecked {
            uint256 borrow = uint256(b[3]) > P_LOW ? 1 : 0;
            bytes32 high = bytes32(P_HIGH - uint256(b[2]) - borrow);
            return add(a, [b[0], b[1], high, bytes32(P_LOW - uint256(b[3]))]);
        }
    }

    function _bytes(bytes32[4] memory point) private pure returns (bytes memory) {
        return abi.encodePacked(point[0], point[1], point[2], point[3]);
    }

    function _bytes(bytes32[8] calldata p) private pure returns (bytes memory) {
        return abi.encodePacked(p[0], p[1], p[2], p[3], p[4], p[5], p[6], p[7]);
    }

    function isZero(bytes32[4] memory key) internal pure returns (bool) {
        return key[0] | key[1] | key[2] | key[3] == 0;
    }

    function _isZero(bytes32[8] calldata point) private pure returns (bool) {
        return point[0] | point[1] | point[2] | point[3] | point[4] | point[5] | point[6] | point[7] == 0;
    }
}
