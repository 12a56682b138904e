//go:build linux

package main

import (
	"os"
	"path/filepath"
	"syscall"
	"testing"

	"github.com/stretchr/testify/require"
	"golang.org/x/sys/unix"
)

func TestMain(m *testing.M) {
	if isTrial() {
		main()
		return
	}
	os.Exit(m.Run())
}

// One scenario on real processes. Its figures depend on the machine, so the test checks only that
// the whole fleet has worked, and has felt the event.
func TestSmoke(t *testing.T) {
	if testing.Short() {
		t.Skip("starts servers and clients")
	}
	root, err := filepath.Abs("../../..")
	require.NoError(t, err)
	w := workshop{root: root, dir: t.TempDir(), jars: filepath.Join(root, "build/zookeeper")}
	if err = w.check(t.Context()); err != nil {
		t.Skip(err)
	}
	require.NoError(t, w.prepare(t.Context()))
	b, err := w.make(t.Context(), workingTree)
	require.NoError(t, err)
	s, err := parseScenario("network=clients-cut,overlap=yes,hosts=short-names,client-rtt=10ms,watches=100,idle=500")
	require.NoError(t, err)
	r, err := runTrial(t.Context(), t.TempDir(), order{Build: b, Scenario: s})
	require.NoError(t, err)
	t.Log(r)
	require.True(t, r.sound())
	require.Empty(t, broken(s, r))
	require.Zero(t, r.Figures[wrongCaches])
	require.Greater(t, r.Figures[writeGap], 1.0, "the clients were cut off for two seconds")
	require.Less(t, r.Figures[writeGap], r.Stopped.Sub(r.Ready).Seconds(), "a session has never written")
	require.True(t, r.Began.Before(r.Ready) && r.Ended.After(r.Stopped), "stalls count whenever losses do")
	require.Positive(t, r.Figures[serverCPU])
	require.Positive(t, r.Figures[peakMemory])
}

func TestFileFaults(t *testing.T) {
	dir := t.TempDir()
	older, newer := filepath.Join(dir, "snapshot.ff"), filepath.Join(dir, "snapshot.100")
	contents := make([]byte, 100)
	for _, name := range []string{older, newer} {
		require.NoError(t, os.WriteFile(name, contents, 0o644))
	}
	read := func(name string) []byte {
		b, err := os.ReadFile(name)
		require.NoError(t, err)
		return b
	}
	for _, harmless := range []string{"none", "log-gone"} {
		require.NoError(t, injectFileFault(dir, harmless))
		require.Equal(t, contents, read(newer))
	}
	require.NoError(t, injectFileFault(dir, "snapshot-corrupt"))
	require.NotEqual(t, contents, read(newer))
	require.NoError(t, injectFileFault(dir, "snapshot-gone"))
	require.NoFileExists(t, newer)
	require.Equal(t, contents, read(older))

	fd, err := unix.FanotifyInit(unix.FAN_CLASS_PRE_CONTENT, 0)
	if err != nil {
		t.Skip("unreadable files need root and fanotify: ", err)
	}
	unix.Close(fd)
	require.NoError(t, injectFileFault(dir, "snapshot-unreadable"))
	_, err = os.ReadFile(older)
	t.Log(err)
	var errno syscall.Errno
	require.ErrorAs(t, err, &errno)
	require.Contains(t, []syscall.Errno{syscall.EIO, syscall.EPERM}, errno)
}

// Each network event blocks what its name says. Server 0 is the victim, and shares a site with 2.
func TestNetworkFaults(t *testing.T) {
	probes := []packet{
		{from: 0, to: 1, toPort: quorumPort},
		{from: 1, to: 0, toPort: electionPort},
		{from: 0, to: 2, fromPort: quorumPort},
		{from: 1, to: 2, toPort: quorumPort},
		{from: fleetMachine, to: 0, fromPort: 40000, toPort: clientPort},
		{from: 1, to: fleetMachine, fromPort: clientPort, toPort: 40001},
	}
	for kind, want := range map[string]string{
		"isolate": "xxx.x.", "partition": "xxx...", "site": "xx.x..", "outage": "xxxx..", "quorum-port": "x.x...",
		"election-port": ".x....", "one-way": "x.x...", "clients-cut": "....xx", "clients-reset": ".....r", "half-open": "....x.",
	} {
		drop, got := scenario{"network": kind, "sites": "2"}.networkFault(0), ""
		for _, p := range probes {
			p.flags = new(byte)
			switch {
			case drop(p):
				got += "x"
			case *p.flags&tcpRST != 0:
				got += "r"
			default:
				got += "."
			}
		}
		require.Equal(t, want, got, kind)
	}
	drop, p := scenario{"network": "half-open"}.networkFault(0), probes[4]
	for _, flags := range []byte{tcpSYN, tcpACK} {
		p.flags = &flags
		require.False(t, drop(p), "a new connection works")
	}
}
