package network

import (
	"errors"
	"fmt"
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"runtime"
	"slices"
	"strings"
	"sync"
	"time"

	"golang.org/x/sys/unix"

	"quoll/internal/platform"
)

// Switch is a Network of namespaces between which this process forwards packets.
//
//	namespace of server 0      10.N.M.2 -- TUN --+
//	namespace of server 1      10.N.M.3 -- TUN --+-- this process, which drops and delays
//	namespace of this process  10.N.M.1 -- TUN --+
type Switch struct {
	*ways
	subnet string // the first three numbers
	prefix string // of the names of devices
	tuns   []*os.File
	held   []*os.File // of the namespaces that exist

	droppedMu sync.Mutex
	dropped   map[flow][]byte // see remember
}

// mtu is large, so that there are few packets: all of them go through this process.
const mtu = 32 << 10

// NewSwitch creates a namespace for each server. The caller must call Close even if it fails.
func NewSwitch(servers int) (*Switch, error) {
	sweep()
	pid := os.Getpid()
	s := &Switch{
		ways: newWays(servers), subnet: fmt.Sprintf("10.%d.%d", 64+pid>>8&63, pid&255), prefix: fmt.Sprintf("q%d", pid%100000),
	}
	for i := range servers {
		name := s.space(i)
		if err := ip("netns", "add", name); err != nil {
			return s, err
		}
		held, err := lockNamespace(name)
		if err != nil {
			return s, errors.Join(err, ip("netns", "del", name))
		}
		s.held = append(s.held, held)
		if err := s.join(name, s.Host(i)); err != nil {
			return s, err
		}
	}
	if err := s.join("", s.Host(Clients)); err != nil {
		return s, err
	}
	for i, tun := range s.tuns {
		from := i
		if i == servers {
			from = Clients
		}
		go s.carry(from, tun)
	}
	return s, nil
}

func (s *Switch) space(server int) string { return namespaceName(os.Getpid(), server+1) }

// ip runs the command of that name.
func ip(args ...string) error {
	cmd := exec.Command("ip", args...)
	cmd.SysProcAttr = platform.ProcessGroup(true) // a second Ctrl-C must not end the cleanup
	if out, err := cmd.CombinedOutput(); err != nil {
		return fmt.Errorf("network: ip %s: %w: %s", strings.Join(args, " "), err, strings.TrimSpace(string(out)))
	}
	return nil
}

// join makes the device of a namespace, "" being that of this process, and brings it up.
func (s *Switch) join(space, address string) error {
	device := s.prefix + "t"
	tun, err := openTun(space, device)
	if err != nil {
		return err
	}
	s.tuns = append(s.tuns, tun)
	within := []string{}
	if space != "" {
		within = []string{"-n", space}
	}
	commands := [][]string{
		{"addr", "add", address + "/24", "dev", device},
		{"link", "set", "dev", device, "mtu", fmt.Sprint(mtu), "txqueuelen", "5000"},
		{"link", "set", "dev", device, "up"},
	}
	if space != "" {
		commands = append(commands, []string{"link", "set", "dev", "lo", "up"})
	}
	for _, c := range commands {
		if err := ip(append(slices.Clip(within), c...)...); err != nil {
			return err
		}
	}
	return nil
}

// openTun makes a TUN device in a namespace. The thread that has entered it is of no use for anything
// else, so it ends with its goroutine.
func openTun(space, device string) (tun *os.File, err error) {
	done := make(chan struct{})
	go func() {
		defer close(done)
		if space != "" {
			runtime.LockOSThread()
			var f *os.File
			f, err = os.Open(filepath.Join(namespaceDir, space))
			if err != nil {
				return
			}
			defer func() { _ = f.Close() }()
			err = unix.Setns(int(f.Fd()), unix.CLONE_NEWNET)
			if err != nil {
				err = fmt.Errorf("network: enter namespace %s: %w", space, err)
				return
			}
		}
		var fd int
		fd, err = unix.Open("/dev/net/tun", unix.O_RDWR|unix.O_CLOEXEC|unix.O_NONBLOCK, 0)
		if err != nil {
			err = fmt.Errorf("network: open /dev/net/tun: %w", err)
			return
		}
		var req *unix.Ifreq
		req, err = unix.NewIfreq(device)
		if err == nil {
			req.SetUint16(unix.IFF_TUN | unix.IFF_NO_PI)
			err = unix.IoctlIfreq(fd, unix.TUNSETIFF, req)
		}
		if err != nil {
			_ = unix.Close(fd)
			err = fmt.Errorf("network: create device %s: %w", device, err)
			return
		}
		tun = os.NewFile(uintptr(fd), "/dev/net/tun")
	}()
	<-done
	return tun, err
}

// carry takes the packets of one endpoint to where they go.
func (s *Switch) carry(from int, tun *os.File) {
	b := make([]byte, mtu+64)
	for {
		n, err := tun.Read(b)
		if err != nil {
			return // it is closed
		}
		if n < ipHeader || b[0]>>4 != 4 || net.IP(b[ipSource:ipSource+4]).String() != s.Host(from) {
			continue // not of ours: the kernel asks around for routers now and then
		}
		to := int(b[ipDestination+3]) - 2
		if to < Clients || to >= s.n-1 || to == from {
			continue
		}
		s.forward(from, to, b[:n])
	}
}

// forward delivers a packet, unless a fault intervenes.
func (s *Switch) forward(from, to int, packet []byte) {
	lost, late := s.chooseFate(from, to)
	if lost {
		s.remember(from, to, packet)
		return
	}
	out := s.tuns[(to+s.n)%s.n]
	switch packet = s.admitPacket(from, to, packet); {
	case packet == nil:
	case late == 0:
		_, _ = out.Write(packet) // a device that is down loses packets, as wires do
	default:
		packet = slices.Clone(packet)
		time.AfterFunc(late, func() { _, _ = out.Write(packet) })
	}
}

// flow is one direction of a TCP connection.
type flow struct {
	from, to int
	ports    [4]byte
}

// remember keeps the last dropped packet of each flow, once ConnectOnly is in use.
func (s *Switch) remember(from, to int, packet []byte) {
	s.droppedMu.Lock()
	defer s.droppedMu.Unlock()
	if ports := ipHeaderSize(packet); s.dropped != nil && packet[ipProtocol] == protocolTCP && len(packet) >= ports+4 {
		s.dropped[flow{from, to, [4]byte(packet[ports:])}] = slices.Clone(packet)
	}
}

// ConnectOnly heals the links among the given servers and cuts all other links between servers. On
// a healed link, the last packet that each connection has lost arrives late. TCP would otherwise
// wait for about as long again as the link was cut.
func (s *Switch) ConnectOnly(servers []int) {
	s.ways.ConnectOnly(servers)
	s.droppedMu.Lock()
	dropped := s.dropped
	s.dropped = map[flow][]byte{}
	s.droppedMu.Unlock()
	for f, packet := range dropped {
		s.forward(f.from, f.to, packet)
	}
}

// Kind implements Network.
func (s *Switch) Kind() string { return "namespaces with a user-space switch" }

// Host implements Network.
func (s *Switch) Host(server int) string { return fmt.Sprintf("%s.%d", s.subnet, server+2) }

// Within implements Network.
func (s *Switch) Within(server int, command []string) []string {
	return append([]string{"ip", "netns", "exec", s.space(server)}, command...)
}

// Via implements Network. All traffic already passes through the switch.
func (s *Switch) Via(_, _ int, address string) (string, error) { return address, nil }

// Close implements Network. The servers must have exited.
func (s *Switch) Close() error {
	var all []error
	for _, tun := range s.tuns {
		all = append(all, tun.Close())
	}
	for i, held := range s.held {
		all = append(all, held.Close(), ip("netns", "del", s.space(i)))
	}
	return errors.Join(all...)
}
