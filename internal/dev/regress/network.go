//go:build linux

package main

import (
	"encoding/binary"
	"fmt"
	"math/rand/v2"
	"os"
	"os/exec"
	"runtime"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"golang.org/x/sys/unix"
)

// The machines of a trial are the servers, from 0, and these two.
const (
	fleetMachine = 100
	controller   = 101 // this process: the crowd and the name server, which no network fault reaches
)

func address(machine int) string { return fmt.Sprint("10.0.0.", machine+1) }

// link is one direction between two machines.
type link struct {
	delay time.Duration
	rate  int // bytes per second; 0 is unlimited
	loss  float64
}

// packet is a TCP segment on its way.
type packet struct {
	from, to         int
	fromPort, toPort int
	flags            *byte
}

// The flags of TCP.
const (
	tcpSYN = 0x02
	tcpRST = 0x04
	tcpACK = 0x10
)

// router joins network namespaces. Unlike network.Switch it has an MTU of 1,500, keeps packets in
// order, and can single out ports and connections. The kernel hands it whole trains of segments, as
// it would to a network card, so a small MTU costs little.
type router struct {
	tuns       map[int]*os.File
	namespaces map[int]*os.File
	preparing  atomic.Bool // links have their delay, but lose nothing and have no limit on their rate

	mu   sync.Mutex
	drop func(packet) bool // the current fault, or nil
}

// newRouter gives each machine a namespace, except the controller, which keeps this process's.
func newRouter(machines []int, between func(from, to int) link) (*router, error) {
	r := &router{tuns: map[int]*os.File{}, namespaces: map[int]*os.File{}}
	// Give each new namespace a socket table of its own, where the kernel can (Linux 6.1). Listing a
	// server's sockets otherwise scans the machine's table, which took a quarter of a campaign's CPU.
	_ = os.WriteFile("/proc/sys/net/ipv4/tcp_child_ehash_entries", []byte("8192"), 0o644)
	for _, m := range machines {
		done := make(chan error)
		go func() {
			runtime.LockOSThread() // for good, since the thread changes its namespace
			done <- r.join(m)
		}()
		if err := <-done; err != nil {
			return nil, fmt.Errorf("set up the network of %s: %w", address(m), err)
		}
	}
	for _, m := range machines {
		go r.forward(m, between)
	}
	return r, nil
}

func (r *router) join(machine int) (err error) {
	if machine != controller {
		err = unix.Unshare(unix.CLONE_NEWNET)
		if err != nil {
			return err
		}
	}
	r.namespaces[machine], err = os.Open("/proc/thread-self/ns/net")
	if err != nil {
		return err
	}
	fd, err := unix.Open("/dev/net/tun", unix.O_RDWR|unix.O_CLOEXEC|unix.O_NONBLOCK, 0)
	if err != nil {
		return err
	}
	request, _ := unix.NewIfreq("wan") // the name is short enough
	request.SetUint16(unix.IFF_TUN | unix.IFF_NO_PI | unix.IFF_VNET_HDR)
	err = unix.IoctlIfreq(fd, unix.TUNSETIFF, request)
	if err != nil {
		return err
	}
	err = unix.IoctlSetInt(fd, unix.TUNSETOFFLOAD, unix.TUN_F_CSUM|unix.TUN_F_TSO4)
	if err != nil {
		return err
	}
	r.tuns[machine] = os.NewFile(uintptr(fd), "tun")
	cmd := exec.Command("ip", "-batch", "-")
	cmd.Stdin = strings.NewReader("link set lo up mtu 1500\nlink set wan up mtu 1500 txqueuelen 20000\n" +
		"addr add " + address(machine) + "/32 dev wan\nroute add 10.0.0.0/24 dev wan congctl cubic\n")
	if out, failed := cmd.CombinedOutput(); failed != nil {
		return fmt.Errorf("ip: %w: %s", failed, out)
	}
	return nil
}

// within wraps a command so that it runs on a machine.
func (r *router) within(machine int, command ...string) []string {
	return append([]string{"nsenter", fmt.Sprint("--net=/proc/1/fd/", r.namespaces[machine].Fd())}, command...)
}

// inject replaces the fault. drop may also change the flags of a packet that it lets pass.
func (r *router) inject(drop func(packet) bool) {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.drop = drop
}

func (r *router) dropped(from, to int, ip []byte) bool {
	r.mu.Lock()
	defer r.mu.Unlock()
	tcp := ip[min(len(ip), int(ip[0]&15)*4):]
	if r.drop == nil || ip[9] != unix.IPPROTO_TCP || len(tcp) < 20 || from == controller || to == controller {
		return false
	}
	return r.drop(packet{from, to, int(binary.BigEndian.Uint16(tcp)), int(binary.BigEndian.Uint16(tcp[2:])), &tcp[13]})
}

// wire carries the packets of one link in order.
type wire struct {
	link
	busy  time.Time // until then, with earlier packets
	queue chan delayed
}

type delayed struct {
	due  time.Time
	data []byte
}

// forward takes the packets of one machine to where they go.
func (r *router) forward(from int, between func(from, to int) link) {
	const (
		offloadHeader = 10
		ipHeader      = 20
		maxBacklog    = 200 * time.Millisecond
	)
	wires := map[int]*wire{}
	for to, tun := range r.tuns {
		w := &wire{link: between(from, to), queue: make(chan delayed, 8192)}
		wires[to] = w
		go func() {
			for p := range w.queue {
				time.Sleep(time.Until(p.due))
				_, _ = tun.Write(p.data) // or it is lost, as on a real network
			}
		}()
	}
	for b := make([]byte, 1<<17); ; {
		n, err := r.tuns[from].Read(b)
		if err != nil {
			return
		}
		if n < offloadHeader+ipHeader || b[offloadHeader]>>4 != 4 {
			continue
		}
		ip := b[offloadHeader:n]
		to := int(ip[ipHeader-1]) - 1
		w := wires[to]
		if w == nil || r.dropped(from, to, ip) || time.Until(w.busy) > maxBacklog {
			continue
		}
		impaired := !r.preparing.Load()
		if impaired && rand.Float64() < w.loss {
			continue
		}
		if w.delay == 0 && w.rate == 0 {
			_, _ = r.tuns[to].Write(b[:n])
			continue
		}
		if now := time.Now(); w.busy.Before(now) {
			w.busy = now
		}
		if impaired && w.rate > 0 {
			w.busy = w.busy.Add(time.Duration(n) * time.Second / time.Duration(w.rate))
		}
		select {
		case w.queue <- delayed{w.busy.Add(w.delay), slices.Clone(b[:n])}:
		default:
		}
	}
}

func (s scenario) site(server int) int { return server % s.number("sites") }

// link returns the properties of the network from one machine to another.
func (s scenario) link(from, to int) (l link) {
	narrow := "narrow-sites"
	switch {
	case from == controller || to == controller:
		return l
	case from == fleetMachine || to == fleetMachine:
		l.delay, narrow = s.duration("client-rtt")/2, "narrow-clients"
	case s.site(from) == s.site(to):
		return l
	default:
		l.delay = s.duration("site-rtt") / 2
	}
	switch s.get("link") {
	case narrow:
		l.rate = 50e6 / 8
	case "lossy":
		l.loss = 0.005
	}
	return l
}
