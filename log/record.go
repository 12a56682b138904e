package log

import (
	"encoding/binary"
	"fmt"
	"hash/crc32"

	"quoll/log/vfs"
	"quoll/zab"
)

// Record layout, little-endian:
//
//	0        4         8      9         17
//	+--------+---------+------+---------+----------------------+
//	| crc    | length  | kind | value   | data                 |
//	+--------+---------+------+---------+----------------------+
//	                   |<------------- length ---------------->|
//
// crc is the CRC32C of the rest of the record, seeded with the previous record's crc. This chains
// the records: an intact record in the wrong place fails its check.
//
// The records of one Sync form a block. A block starts with a mark at a sector boundary and is
// zero-padded to the next boundary, because a power failure can destroy any sector being written,
// and that must not affect older data. The crc and length fields never straddle a sector boundary;
// a gap too short for them is zero-filled, so a reader can distinguish padding from a record by the
// next eight bytes. A mark is itself a record:
//
//	kind   kindMark
//	value  its own offset in the segment; the low bit is set if all earlier data is durable
//	data   crc of the previous record
//
// A mark's crc is seeded with the segment number instead, so it can be verified even after corrupt
// bytes. The other kinds are those of zab.RecordKind, whose values are part of the file format.
const (
	crcBytes     = 4
	frameBytes   = crcBytes + 4 // crc, length
	bodyBytes    = 1 + 8        // kind, value
	headBytes    = frameBytes + bodyBytes
	markBytes    = headBytes + 4
	sectorBytes  = vfs.SectorSize
	kindMark     = 0x53
	markIsSynced = 1
	markMagic    = 0x6b72616d

	// MaxData is the maximum size of a record's data, in bytes.
	MaxData = 64 << 20
)

var castagnoli = crc32.MakeTable(crc32.Castagnoli)

// record is a decoded record. Its data points into the scanner's buffer.
type record struct {
	kind    uint8
	value   uint64
	data    []byte
	offset  int64  // position in the segment
	prevCRC uint32 // CRC of the previous record
}

func (r *record) zxid() zab.Zxid   { return zab.Zxid(r.value) }
func (r *record) epoch() zab.Epoch { return zab.Epoch(r.value) }

// appendRecord appends the encoding of r to b and also returns its CRC.
func appendRecord(b []byte, prevCRC uint32, r *record) ([]byte, uint32) {
	at := len(b)
	b = append(b, 0, 0, 0, 0)
	b = binary.LittleEndian.AppendUint32(b, uint32(bodyBytes+len(r.data)))
	b = append(b, r.kind)
	b = binary.LittleEndian.AppendUint64(b, r.value)
	b = append(b, r.data...)
	crc := crc32.Update(prevCRC, castagnoli, b[at+crcBytes:])
	binary.LittleEndian.PutUint32(b[at:], crc)
	return b, crc
}

// recordOf converts a zab.Record to its on-disk form.
func recordOf(r *zab.Record) record {
	switch r.Kind {
	case zab.RecordTxn, zab.RecordTruncate, zab.RecordInstall, zab.RecordSnapshot:
		return record{kind: uint8(r.Kind), value: uint64(r.Zxid), data: r.Data}
	case zab.RecordAcceptedEpoch, zab.RecordCurrentEpoch:
		return record{kind: uint8(r.Kind), value: uint64(r.Epoch)}
	case zab.RecordAbandon:
		return record{kind: uint8(r.Kind)}
	default:
		panic(fmt.Sprintf("log: record of unknown kind %d", r.Kind))
	}
}

// markSeed returns the CRC seed for the marks of a segment. It differs between segments.
func markSeed(sequence uint64) uint32 { return uint32(sequence) ^ uint32(sequence>>32) ^ markMagic }

// appendMark appends the mark for the given segment and offset. prevCRC is the previous record's
// CRC.
func appendMark(b []byte, sequence uint64, offset int64, synced bool, prevCRC uint32) ([]byte, uint32) {
	value := uint64(offset)
	if synced {
		value |= markIsSynced
	}
	var data [4]byte
	binary.LittleEndian.PutUint32(data[:], prevCRC)
	return appendRecord(b, markSeed(sequence), &record{kind: kindMark, value: value, data: data[:]})
}

// parseMark decodes the mark at the start of b. ok is false unless it is a valid mark for this
// segment and offset.
func parseMark(b []byte, sequence uint64, offset int64) (prevCRC, crc uint32, synced, ok bool) {
	if len(b) < markBytes || b[frameBytes] != kindMark {
		return 0, 0, false, false
	}
	value := binary.LittleEndian.Uint64(b[frameBytes+1:])
	length := binary.LittleEndian.Uint32(b[crcBytes:])
	if length != markBytes-frameBytes || value&^markIsSynced != uint64(offset) {
		return 0, 0, false, false
	}
	crc = binary.LittleEndian.Uint32(b)
	if crc32.Update(markSeed(sequence), castagnoli, b[crcBytes:markBytes]) != crc {
		return 0, 0, false, false
	}
	return binary.LittleEndian.Uint32(b[headBytes:]), crc, value&markIsSynced != 0, true
}

// gapAt returns how many bytes to skip at offset so that a frame does not straddle a sector
// boundary.
func gapAt(offset int64) int64 {
	if left := sectorBytes - offset%sectorBytes; left < frameBytes {
		return left
	}
	return 0
}

// align rounds n up to a multiple of the sector size.
func align(n int64) int64 { return (n + sectorBytes - 1) &^ (sectorBytes - 1) }
