package network

import (
	"encoding/binary"
	"slices"
)

// ConnectOnly heals the links among the given servers and cuts all other links between servers, in
// one step, so that nothing slips through in between.
func (w *ways) ConnectOnly(servers []int) {
	w.mu.Lock()
	defer w.mu.Unlock()
	clear(w.all)
	for from := range w.n - 1 {
		for to := range w.n - 1 {
			connected := from == to || (slices.Contains(servers, from) && slices.Contains(servers, to))
			w.at(from, to).cut = !connected
		}
	}
}

// Carried returns the number of payload bytes that one endpoint has sent to another while their
// link was not cut.
func (w *ways) Carried(from, to int) int64 {
	w.mu.Lock()
	defer w.mu.Unlock()
	return w.carried[w.index(from, to)]
}

// CutAt cuts both directions of a link as soon as Carried reaches total. A stream is cut at that
// very byte. A message that would exceed the total is lost.
func (w *ways) CutAt(from, to int, total int64) {
	w.mu.Lock()
	defer w.mu.Unlock()
	w.at(from, to).cutAt = total
}

// admit counts payload that is about to be delivered, and returns how much of it may be.
func (w *ways) admit(from, to, size int) int {
	w.mu.Lock()
	defer w.mu.Unlock()
	x, carried := w.at(from, to), &w.carried[w.index(from, to)]
	if left := x.cutAt - *carried; x.cutAt > 0 && int64(size) >= left {
		size = int(max(0, left))
		x.cut, w.at(to, from).cut = true, true
	}
	*carried += int64(size)
	return size
}

// Offsets in the headers of IPv4 and TCP.
const (
	ipLength      = 2
	ipProtocol    = 9
	ipChecksum    = 10
	ipSource      = 12
	ipDestination = 16
	ipHeader      = 20 // without options

	tcpOffset   = 12
	tcpFlags    = 13
	tcpChecksum = 16
	tcpHeader   = 20 // without options

	protocolTCP = 6
	flagFIN     = 1
)

func ipHeaderSize(packet []byte) int { return 4 * int(packet[0]&0xf) }

// admitPacket returns the part of an IPv4 packet that may be delivered, or nil. It may modify it.
func (w *ways) admitPacket(from, to int, packet []byte) []byte {
	ip := ipHeaderSize(packet)
	headers := ip
	tcp := packet[ipProtocol] == protocolTCP && len(packet) >= ip+tcpHeader
	if tcp {
		headers += 4 * int(packet[ip+tcpOffset]>>4)
	}
	size := max(0, len(packet)-headers)
	switch part := w.admit(from, to, size); {
	case part == size:
		return packet
	case part == 0 || !tcp:
		return nil
	default:
		return shortenSegment(packet[:headers+part], ip)
	}
}

// shortenSegment repairs the headers of a TCP packet whose end has been removed. ip is the length
// of the first header.
func shortenSegment(packet []byte, ip int) []byte {
	binary.BigEndian.PutUint16(packet[ipLength:], uint16(len(packet)))
	clear(packet[ipChecksum:][:2])
	binary.BigEndian.PutUint16(packet[ipChecksum:], checksum(packet[:ip]))

	segment := packet[ip:]
	segment[tcpFlags] &^= flagFIN
	clear(segment[tcpChecksum:][:2])
	lengths := binary.BigEndian.AppendUint16([]byte{0, protocolTCP}, uint16(len(segment)))
	covered := slices.Concat(packet[ipSource:ipHeader], lengths, segment)
	binary.BigEndian.PutUint16(segment[tcpChecksum:], checksum(covered))
	return packet
}

// checksum is the Internet checksum of RFC 1071.
func checksum(b []byte) uint16 {
	var sum uint32
	for i, v := range b {
		sum += uint32(v) << (8 * (1 - i%2))
	}
	for sum > 0xffff {
		sum = sum&0xffff + sum>>16
	}
	return ^uint16(sum)
}
